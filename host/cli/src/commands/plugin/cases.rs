//! A file with one payload per line. A line that also has an expectation is a test case.

use std::collections::BTreeMap;
use std::path::Path;

use jobq_config::suggest;
use jobq_queue::{Payload, Signal};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use serde_json::{Number, Value};

use super::attempt::Attempt;
use super::outcomes::{JobOutcome, Outcome, Outcomes};
use crate::args::input::{LineLimits, filled_lines, read_lines};
use crate::exit::Failure;
use crate::print::render;

/// The limits of the file, whose cases and their results are all in memory at once.
const LIMITS: LineLimits = LineLimits { bytes: 256 << 20, lines: 100_000 };

/// The outcomes that a test case can expect. All other outcomes can occur only in a daemon.
const OUTCOMES: [&str; 7] = ["completed", "failed", "snoozed", "trapped", "timed_out", "out_of_fuel", "out_of_memory"];

/// One line of the file: a payload, and how its attempt must end.
#[derive(Debug)]
pub(super) struct Case {
    /// The line number, starting at 1.
    pub(super) line: usize,
    pub(super) name: Option<String>,
    pub(super) payload: Payload,
    pub(super) attempt: Option<u32>,
    pub(super) outcomes: Outcomes,
    expected: Expected,
}

/// How a test case's attempt must end. By default, it only has to complete.
#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
struct Expected {
    outcome: Option<String>,
    /// Text that the error message must contain.
    error: Option<String>,
    #[serde(default, deserialize_with = "including_null")]
    result: Option<Value>,
    fatal: Option<bool>,
    after_ms: Option<u64>,
}

/// A line with a payload and an expectation.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CaseLine {
    payload: Box<RawValue>,
    expect: Value,
    attempt: Option<u32>,
    name: Option<String>,
    #[serde(default)]
    signals: BTreeMap<String, Box<RawValue>>,
    #[serde(default)]
    timed_out: Vec<String>,
    #[serde(default)]
    awaited: BTreeMap<String, Vec<JobOutcome>>,
}

impl CaseLine {
    fn outcomes(&self) -> Result<Outcomes, Failure> {
        let mut outcomes = Outcomes::default();
        for (name, value) in &self.signals {
            let signal = Signal::new(name.clone(), value.get().to_owned());
            outcomes.add(name, Outcome::Signal(signal.map_err(|error| Failure::usage(error.to_string()))?))?;
        }
        for name in &self.timed_out {
            outcomes.add(name, Outcome::TimedOut)?;
        }
        for (name, jobs) in &self.awaited {
            outcomes.add(name, Outcome::Jobs(jobs.clone()))?;
        }
        Ok(outcomes)
    }
}

/// Deserialises `null` as `Some(Value::Null)`, so that a case can expect the result `null`.
fn including_null<'de, D: serde::Deserializer<'de>>(value: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(value).map(Some)
}

/// Returns whether `file` is named as one with a JSON value per line.
pub(super) fn has_extension(file: &Path) -> bool {
    let extension = file.extension().unwrap_or_default();
    extension.eq_ignore_ascii_case("ndjson") || extension.eq_ignore_ascii_case("jsonl")
}

/// Reads and parses all lines of a file.
///
/// # Errors
/// Fails if the file can't be read, is empty or has invalid lines. The error lists them by line and column.
pub(super) fn read(path: &Path, max_payload: usize) -> Result<Vec<Case>, Failure> {
    let file = path.display();
    let mut cases = Vec::new();
    let mut problems = Vec::new();
    for (number, line) in filled_lines(&read_lines(path, &LIMITS)?) {
        match case(number, line, max_payload) {
            Ok(case) => cases.push(case),
            Err(problem) => problems.push(format!("  line {number}{problem}")),
        }
    }
    if problems.is_empty() && cases.is_empty() {
        return Err(Failure::usage(format!("`{file}` has no payloads: expected one JSON value per line")));
    }
    if problems.is_empty() {
        return Ok(cases);
    }

    let message = format!("nothing was run, because `{file}` has invalid lines:\n{}", render::invalid_lines(problems));
    Err(Failure::usage(message)
        .hint("expected a payload per line, or {\"payload\": {}, \"expect\": {}}; see `jobq plugin run --help`"))
}

/// Parses one line of the file of test cases. The caller appends the error message to the text `line N`, so the message
/// starts with `: ` or with `, column N: `.
fn case(number: usize, text: &str, max_payload: usize) -> Result<Case, String> {
    let keys: BTreeMap<String, IgnoredAny> = serde_json::from_str(text).unwrap_or_default();
    if let Some(misspelled) = misspelled_expect(&keys) {
        return Err(format!(": unknown key `{misspelled}`, did you mean `expect`?"));
    }

    if !(keys.contains_key("payload") && keys.contains_key("expect")) {
        serde_json::from_str::<IgnoredAny>(text).map_err(|error| with_column(&error))?;
        let payload = payload(text.trim_ascii(), max_payload)?;
        let outcomes = Outcomes::default();
        let expected = Expected::default();
        return Ok(Case { line: number, name: None, payload, attempt: None, outcomes, expected });
    }

    let line: CaseLine = serde_json::from_str(text).map_err(|error| with_column(&error))?;
    if line.attempt == Some(0) {
        return Err(": attempt is 0, but attempts start at 1".to_owned());
    }
    Ok(Case {
        line: number,
        outcomes: line.outcomes().map_err(|failure| format!(": {failure}"))?,
        name: line.name,
        payload: payload(line.payload.get(), max_payload)?,
        attempt: line.attempt,
        expected: expected(line.expect)?,
    })
}

/// Returns a key that is probably a misspelt `expect`, if the line has a `payload` key but no `expect`.
fn misspelled_expect(keys: &BTreeMap<String, IgnoredAny>) -> Option<&str> {
    if !keys.contains_key("payload") || keys.contains_key("expect") {
        return None;
    }
    keys.keys().map(String::as_str).find(|key| suggest::closest(key, ["expect"]).is_some())
}

fn payload(text: &str, max: usize) -> Result<Payload, String> {
    Payload::parse(text.to_owned(), max).map_err(|error| format!(": {error}"))
}

/// Rewrites a serde_json error so that it starts with the column, and omits the line.
fn with_column(error: &serde_json::Error) -> String {
    let text = error.to_string();
    let message = text.split_once(" at line 1 column").map_or(text.as_str(), |(message, _)| message);
    format!(", column {}: {message}", error.column())
}

/// Parses the value of `expect`. An object with an `outcome` describes how the attempt must end, and any other value is
/// the expected result.
fn expected(expect: Value) -> Result<Expected, String> {
    if expect.get("outcome").is_none() {
        return Ok(Expected { result: Some(expect), ..Expected::default() });
    }
    let expected = Expected::deserialize(expect).map_err(|error| format!(": expect: {error}"))?;
    match &expected.outcome {
        Some(word) if !OUTCOMES.contains(&word.as_str()) => {
            let near = suggest::closest(word, OUTCOMES).map(|near| format!("did you mean `{near}`? "));
            let all = OUTCOMES.join(", ");
            Err(format!(": `{word}` is not an outcome: {}expected one of {all}", near.unwrap_or_default()))
        }
        _ => Ok(expected),
    }
}

impl Case {
    /// Describes the first way in which the attempt differs from the expectation, or returns `None` if the case passed.
    pub(super) fn difference(&self, run: &Attempt) -> Option<String> {
        let Expected { outcome, error, result, fatal, after_ms } = &self.expected;
        let message = run.error.as_deref().map_or(String::new(), |error| format!(": {error}"));
        let wanted = outcome.as_deref().unwrap_or("completed");
        let got = run.outcome.as_str();
        if wanted != got {
            return Some(format!("expected {wanted}, got {got}{message}"));
        }
        if let Some(part) = error
            && !run.error.as_ref().is_some_and(|error| error.contains(part))
        {
            return Some(format!("expected an error containing {part:?}, got {got}{message}"));
        }
        if let Some(fatal) = *fatal
            && fatal != run.fatal
        {
            let word = |fatal| if fatal { "a fatal failure" } else { "a failure that is retried" };
            return Some(format!("expected {}, got {}{message}", word(fatal), word(run.fatal)));
        }
        if after_ms.is_some() && *after_ms != run.after_ms {
            let text = |ms: Option<u64>| ms.map_or("no delay".to_owned(), |ms| format!("a delay of {ms} ms"));
            return Some(format!("expected {}, got {}", text(*after_ms), text(run.after_ms)));
        }

        let wanted = result.as_ref()?;
        let got = run.result.as_deref().unwrap_or_default();
        if is_result(wanted, got) {
            return None;
        }
        Some(format!("expected the result {wanted}\n     got the result {got}"))
    }
}

/// Whether a result is the wanted value: compared as JSON if it is JSON, otherwise as text.
fn is_result(wanted: &Value, got: &str) -> bool {
    match serde_json::from_str(got) {
        Ok(got) => same(wanted, &got),
        Err(_) => wanted.as_str() == Some(got),
    }
}

/// JSON equality: `1` equals `1.0`, and the order of keys doesn't matter.
fn same(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => same_number(a, b),
        (Value::Array(a), Value::Array(b)) => a.len() == b.len() && a.iter().zip(b).all(|(a, b)| same(a, b)),
        (Value::Object(a), Value::Object(b)) => {
            a.len() == b.len() && a.iter().all(|(key, a)| b.get(key).is_some_and(|b| same(a, b)))
        }
        (a, b) => a == b,
    }
}

fn same_number(a: &Number, b: &Number) -> bool {
    a == b || ((a.is_f64() || b.is_f64()) && a.as_f64() == b.as_f64())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn problem(line: &str) -> String {
        case(1, line, 100).map(|case| format!("{case:?}")).unwrap_err()
    }

    #[test]
    fn a_line_is_a_payload_unless_it_has_payload_and_expect() {
        for text in ["3", r#"{"payload": 1}"#, r#"{"expect": 1, "other": 2}"#, r#"["payload", "expect"]"#] {
            let case = case(1, text, 100).unwrap();
            assert_eq!((case.payload.as_str(), case.expected), (text, Expected::default()));
        }
        let case = case(1, r#"{"payload": {"n":1.0}, "expect": {"n": 2}, "attempt": 3}"#, 100).unwrap();
        assert_eq!((case.payload.as_str(), case.attempt), (r#"{"n":1.0}"#, Some(3)));
        assert_eq!(case.expected, Expected { result: Some(json!({"n": 2})), ..Expected::default() });
    }

    #[test]
    fn invalid_lines_are_reported_with_their_column() {
        assert_eq!(problem("{'a': 1}"), ", column 2: key must be a string");
        assert_eq!(problem("\"a\" 1"), ", column 5: trailing characters");
        let unknown = problem(r#"{"payload": 1, "expect": 2, "exspect": 3}"#);
        assert!(unknown.starts_with(", column 37: unknown field `exspect`"), "{unknown}");
        let misspelled = problem(r#"{"payload": 1, "expct": 2}"#);
        assert_eq!(misspelled, ": unknown key `expct`, did you mean `expect`?");
    }

    #[test]
    fn unknown_outcomes_and_keys_are_reported() {
        let unknown = problem(r#"{"payload": 1, "expect": {"outcome": "fail"}}"#);
        assert!(
            unknown.starts_with(": `fail` is not an outcome: did you mean `failed`? expected one of completed,"),
            "{unknown}"
        );
        let unknown = problem(r#"{"payload": 1, "expect": {"outcome": "failed", "message": "x"}}"#);
        assert!(unknown.starts_with(": expect: unknown field `message`"), "{unknown}");
    }

    #[test]
    fn results_are_compared_as_json_or_as_text() {
        assert!(is_result(&json!({"a": 1, "b": [2.0]}), r#"{"b":[2], "a": 1.0}"#));
        assert!(!is_result(&json!({"a": 1}), r#"{"a": 1, "b": 2}"#));
        assert!(!is_result(&json!([1]), "[1, 1]"));
        assert!(!is_result(&json!(9_007_199_254_740_993_u64), "9007199254740992"));
        assert!(is_result(&json!("hello world"), "hello world"));
        assert!(!is_result(&json!("hello"), "hello world"));
        assert!(is_result(&json!(null), "null"));
    }
}
