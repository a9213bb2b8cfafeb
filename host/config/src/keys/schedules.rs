//! `[schedules.NAME]`: recurring jobs.

use std::time::Duration;

use jobq_queue::{JobType, Payload, ScheduleSpec};
use jobq_worker::{CronExpression, Missed, Overlap, Plan, PlanError, time_zones};
use serde_json::{Value as Json, json};

use crate::credentials::redact;
use crate::kind::{Kind, duration, word};
use crate::problem::{Findings, Problem, shown};
use crate::section::{DeclaredKey, Section, subtable_path};
use crate::setting::Setting;
use crate::source::tree::{Entry, Shape, Value};
use crate::{kind, suggest};

#[derive(Debug, Default)]
pub(crate) struct Schedules {
    pub(crate) specs: Vec<ScheduleSpec>,
    /// The keys that a `[schedules.NAME]` table may have. Empty if there are no schedules.
    pub(crate) keys: Vec<DeclaredKey>,
}

/// Reads `[schedules]`. A schedule with a problem is left out.
pub(crate) fn read(schedules: Option<&Value>, max_payload: usize, findings: &mut Findings) -> Schedules {
    let mut read = Schedules::default();
    let Some(value) = schedules else { return read };
    let setting = Setting { path: "schedules".to_owned(), value };
    let Some(table) = findings.take(setting.table("a [schedules.NAME] table for each schedule")) else { return read };
    for entry in &table.entries {
        if JobType::parse(&entry.key).is_err() {
            let problem = Problem::new(format!("`{}` is not a valid schedule name", shown(&entry.key)));
            findings.problems.push(problem.at(&entry.key_span, JobType::EXPECTED));
            continue;
        }
        let mut section = Section::open(subtable_path("schedules", &entry.key), Some(&entry.value), findings);
        let spec = read_one(&mut section, &entry.key, max_payload);
        read.keys = section.close();
        check_type_and_times(entry, findings);
        let Some(spec) = spec else { continue };
        match Plan::of(&spec) {
            Ok(_) => read.specs.push(spec),
            Err(error @ PlanError::MissedAndOverlap) => {
                let message = format!("`{}` cannot be used", subtable_path("schedules", &entry.key));
                findings
                    .problems
                    .push(Problem::new(message).at(&entry.key_span, "this schedule").with_help(error.to_string()));
            }
            // Every other mistake has been reported at its key.
            Err(_) => {}
        }
    }
    read
}

fn read_one(section: &mut Section<'_, '_>, name: &str, max_payload: usize) -> Option<ScheduleSpec> {
    let job_type = section.optional("type", kind::job_type());
    let payload = section.optional("payload", payload(max_payload));
    let cron = section.optional("cron", cron());
    let every = section.optional("every", duration(Plan::EVERY, Duration::from_secs(60)));
    let zone = section.optional("zone", zone());
    let missed = section.optional("missed", word(Missed::WORDS));
    let overlap = section.optional("overlap", word(Overlap::WORDS));
    let jitter = section.optional("jitter", duration(Plan::JITTER, Duration::from_secs(1)));
    Some(ScheduleSpec {
        name: name.to_owned(),
        job_type: job_type?.to_string(),
        payload: payload.unwrap_or_else(|| "{}".to_owned()),
        cron,
        every_ms: every.map(millis),
        zone: zone.unwrap_or_else(|| "UTC".to_owned()),
        missed: missed.unwrap_or(Missed::Last).as_str().to_owned(),
        overlap: overlap.unwrap_or(Overlap::Allow).as_str().to_owned(),
        jitter_ms: jitter.map_or(0, millis),
    })
}

fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

/// Checks that a schedule has a `type` and exactly one of `cron` and `every`, and doesn't combine `every` with `zone`.
fn check_type_and_times(entry: &Entry, findings: &mut Findings) {
    let Shape::Table(table) = &entry.value.shape else { return };
    let path = subtable_path("schedules", &entry.key);
    let missing = |what: &str, expected: &str| {
        Problem::new(format!("`{path}` {what}")).at(&entry.key_span, format!("expected {expected}"))
    };
    if table.get("type").is_none() {
        findings.problems.push(missing("has no `type`", "type = \"...\", the type of its jobs"));
    }
    let excluded = |entry: &Entry, what: &str, help: &str| {
        Problem::new(format!("`{path}` has {what}")).at(&entry.key_span, "remove one of them").with_help(help)
    };
    match (table.get("cron"), table.get("every"), table.get("zone")) {
        (None, None, _) => {
            let expected = "cron = \"30 2 * * *\" or every = \"15m\"";
            findings.problems.push(missing("has neither `cron` nor `every`", expected));
        }
        (Some(_), Some(every), _) => {
            let help = "use `cron` for times of day, or `every` for a fixed interval";
            findings.problems.push(excluded(every, "both `cron` and `every`", help));
        }
        (None, Some(_), Some(zone)) => {
            let help = "an interval has no time zone; for a time of day, use `cron`";
            findings.problems.push(excluded(zone, "both `every` and `zone`", help));
        }
        _ => {}
    }
}

fn cron<'k>() -> Kind<'k, String> {
    Kind::new(json!({ "type": "string", "minLength": 1 }), |setting| {
        let expected = "five fields: minute, hour, day of the month, month, weekday";
        let text = setting.text(expected)?;
        match CronExpression::parse(text) {
            Ok(_) => Ok(text.to_owned()),
            Err(error) => {
                let problem = setting.problem("is not a usable cron expression", format!("expected {expected}"));
                Err(problem.with_help(redact(&shown_error(&error))))
            }
        }
    })
}

/// Truncates and sanitises an error, which may quote long input or control characters.
fn shown_error(error: &impl std::fmt::Display) -> String {
    error.to_string().chars().take(300).map(|c| if c.is_control() { char::REPLACEMENT_CHARACTER } else { c }).collect()
}

fn zone<'k>() -> Kind<'k, String> {
    Kind::new(json!({ "type": "string", "minLength": 1 }), |setting| {
        let expected = "the name of a time zone such as \"Europe/Madrid\"";
        let name = setting.text(expected)?;
        if time_zones().get(name).is_ok() {
            return Ok(name.to_owned());
        }
        let problem = setting.problem("is not a time zone", format!("expected {expected}"));
        Err(match similar_zone(name) {
            Some(near) => problem.with_help(format!("did you mean \"{near}\"?")),
            None => problem,
        })
    })
}

/// Suggests a time zone for a misspelt name, or for a city without its continent.
fn similar_zone(name: &str) -> Option<String> {
    let zones: Vec<String> = time_zones().available().map(|zone| zone.as_str().to_owned()).collect();
    // Only suggest names of the form `Region/City`. Most other names are short abbreviations, which are so alike that a
    // suggestion would often be wrong.
    let zones = zones.iter().filter_map(|zone| Some((zone, zone.rsplit_once('/')?.1)));
    if name.contains('/') {
        return suggest::closest(name, zones.map(|(zone, _)| zone.as_str())).map(str::to_owned);
    }
    let zones: Vec<_> = zones.collect();
    let city = suggest::closest(&name.replace(' ', "_"), zones.iter().map(|(_, city)| *city))?;
    zones.iter().find(|(_, other)| *other == city).map(|(zone, _)| (*zone).clone())
}

/// A schedule's payload. A string is taken as JSON text, and any other TOML value is converted to JSON.
fn payload<'k>(max: usize) -> Kind<'k, String> {
    Kind::new(json!({ "type": ["object", "array", "string", "number", "boolean"] }), move |setting| {
        let expected = "a table such as { full = true }, or JSON text";
        let text = match &setting.value.shape {
            Shape::Text(text) => text.clone(),
            _ => to_json(setting.value)
                .ok_or_else(|| setting.problem("has no equivalent in JSON", format!("expected {expected}")))?
                .to_string(),
        };
        let problem = |error: jobq_queue::PayloadError| {
            setting
                .problem("cannot be a payload", format!("expected {expected}"))
                .with_help(redact(&shown_error(&error)))
        };
        Payload::parse(text, max).map(Payload::into_text).map_err(problem)
    })
}

/// Converts a TOML value to JSON. Returns `None` if it contains NaN, infinity or an integer beyond 64 bits.
fn to_json(value: &Value) -> Option<Json> {
    Some(match &value.shape {
        Shape::Text(text) => json!(text),
        Shape::Integer(number) => json!((*number)?),
        Shape::Float(number) => serde_json::Number::from_f64(*number).map(Json::Number)?,
        Shape::Boolean(is_true) => json!(is_true),
        Shape::Datetime => json!(value.span.text()),
        Shape::List(items) => Json::Array(items.iter().map(to_json).collect::<Option<_>>()?),
        Shape::Table(table) => {
            let entries = table.entries.iter().map(|entry| Some((entry.key.clone(), to_json(&entry.value)?)));
            Json::Object(entries.collect::<Option<_>>()?)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::similar_zone;

    #[test]
    fn misspelt_zones_and_cities_find_their_zone() {
        for (typed, intended) in [
            ("Europe/Madird", Some("Europe/Madrid")),
            ("europe-madrid", None),
            ("Madrid", Some("Europe/Madrid")),
            ("new york", Some("America/New_York")),
            ("PST", None),
            ("", None),
            ("Mars/Base_One", None),
        ] {
            assert_eq!(similar_zone(typed).as_deref(), intended, "{typed}");
        }
    }
}
