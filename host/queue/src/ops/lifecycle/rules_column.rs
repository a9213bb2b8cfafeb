//! The format of the `rules` column: a JSON object with those [`AttemptRules`] that differ from the defaults.
//!
//! The defaults are left out because the text has to fit into the padding of a SQLite row. This makes them part of the
//! format, so a release that changes one must also migrate the running jobs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::model::value::timestamp::millis;
use crate::sql::{Result, Row};
use crate::{AttemptRules, Backoff, Claim, ExternalRules, Outcome, OutcomePolicy, RetryPolicy, TypePattern, TypeRules};

/// A backoff's base and maximum in milliseconds, and its jitter.
type StoredBackoff = (i64, i64, f64);

/// An outcome's own limit of attempts and its own backoff.
type StoredOutcomePolicy = (Option<u32>, Option<StoredBackoff>);

#[derive(Default, Deserialize, Serialize)]
struct Stored {
    #[serde(skip_serializing_if = "Option::is_none")]
    lease: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_attempts: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    backoff: Option<StoredBackoff>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    dead_on: Vec<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    by_outcome: BTreeMap<String, StoredOutcomePolicy>,
    #[serde(skip_serializing_if = "Option::is_none")]
    external: Option<StoredExternal>,
}

#[derive(Deserialize, Serialize)]
struct StoredExternal {
    #[serde(skip_serializing_if = "Option::is_none")]
    timeout: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_timeout: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_retry_after: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    hold_group: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    keep_steps: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_result: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_log: Option<usize>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    read_results: Vec<String>,
}

/// Returns the text that `claim` stores with each job of `job_type`.
pub(crate) fn of_claim(claim: &Claim, job_type: &str) -> String {
    match claim.rules.get(job_type) {
        Some(rules) => encode(claim.lease, rules),
        None => encode(claim.lease, &TypeRules::default()),
    }
}

/// Reads the `rules` column. A job that no daemon has claimed has no valid rules, and gets the defaults.
pub(crate) fn read(row: &dyn Row) -> Result<AttemptRules> {
    let text: Option<String> = row.get("rules")?;
    Ok(decode(&text.unwrap_or_default()))
}

pub(super) fn encode(lease: Duration, rules: &TypeRules) -> String {
    let default = AttemptRules::default();
    let retry = &rules.retry;
    let mut by_outcome = BTreeMap::new();
    for (outcome, policy) in &retry.by_outcome {
        by_outcome.insert(outcome.as_str().to_owned(), (policy.max_attempts, policy.backoff.map(encode_backoff)));
    }
    let stored = Stored {
        lease: changed(lease, default.lease).map(millis),
        max_attempts: changed(retry.max_attempts, default.of_type.retry.max_attempts),
        backoff: changed(retry.backoff, default.of_type.retry.backoff).map(encode_backoff),
        dead_on: encode_outcomes(&retry.dead_on),
        by_outcome,
        external: rules.external.as_ref().map(encode_external),
    };
    // Serialising can't fail, because every key is a string.
    serde_json::to_string(&stored).unwrap_or_default()
}

fn decode(text: &str) -> AttemptRules {
    let default = AttemptRules::default();
    let stored: Stored = serde_json::from_str(text).unwrap_or_default();
    let mut by_outcome = BTreeMap::new();
    for (name, (max_attempts, backoff)) in stored.by_outcome {
        if let Some(outcome) = Outcome::parse(&name) {
            by_outcome.insert(outcome, OutcomePolicy { max_attempts, backoff: backoff.map(decode_backoff) });
        }
    }
    let retry = RetryPolicy {
        max_attempts: stored.max_attempts.unwrap_or(default.of_type.retry.max_attempts),
        backoff: stored.backoff.map_or(default.of_type.retry.backoff, decode_backoff),
        dead_on: decode_outcomes(&stored.dead_on),
        by_outcome,
    };
    let of_type = TypeRules { retry, external: stored.external.map(decode_external) };
    AttemptRules { lease: stored.lease.map_or(default.lease, duration), of_type }
}

/// Returns `value` unless it is the default.
fn changed<T: PartialEq>(value: T, default: T) -> Option<T> {
    if value == default { None } else { Some(value) }
}

fn duration(millis: i64) -> Duration {
    Duration::from_millis(u64::try_from(millis).unwrap_or(0))
}

fn encode_backoff(backoff: Backoff) -> StoredBackoff {
    (millis(backoff.base), millis(backoff.max), backoff.jitter)
}

fn decode_backoff((base, max, jitter): StoredBackoff) -> Backoff {
    Backoff { base: duration(base), max: duration(max), jitter }
}

fn encode_outcomes(outcomes: &BTreeSet<Outcome>) -> Vec<String> {
    outcomes.iter().map(|outcome| outcome.as_str().to_owned()).collect()
}

fn decode_outcomes(names: &[String]) -> BTreeSet<Outcome> {
    names.iter().filter_map(|name| Outcome::parse(name)).collect()
}

fn encode_external(rules: &ExternalRules) -> StoredExternal {
    let default = ExternalRules::default();
    StoredExternal {
        timeout: changed(rules.timeout, default.timeout).map(millis),
        max_timeout: changed(rules.max_timeout, default.max_timeout).map(millis),
        max_retry_after: changed(rules.max_retry_after, default.max_retry_after).map(millis),
        hold_group: changed(rules.hold_group_on_retry_after, default.hold_group_on_retry_after),
        keep_steps: changed(rules.keep_steps, default.keep_steps),
        max_result: changed(rules.max_result, default.max_result),
        max_log: changed(rules.max_log, default.max_log),
        read_results: rules.read_results.iter().map(TypePattern::to_string).collect(),
    }
}

fn decode_external(stored: StoredExternal) -> ExternalRules {
    let default = ExternalRules::default();
    ExternalRules {
        timeout: stored.timeout.map_or(default.timeout, duration),
        max_timeout: stored.max_timeout.map_or(default.max_timeout, duration),
        max_retry_after: stored.max_retry_after.map_or(default.max_retry_after, duration),
        hold_group_on_retry_after: stored.hold_group.unwrap_or(default.hold_group_on_retry_after),
        keep_steps: stored.keep_steps.unwrap_or(default.keep_steps),
        max_result: stored.max_result.unwrap_or(default.max_result),
        max_log: stored.max_log.unwrap_or(default.max_log),
        read_results: stored.read_results.iter().filter_map(|name| TypePattern::parse(name).ok()).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_defaults_that_the_format_leaves_out_have_not_changed() {
        let spelled_out = r#"{"lease":15000,"max_attempts":3,"backoff":[5000,3600000,0.1],
            "external":{"timeout":30000,"max_timeout":3600000,"max_retry_after":86400000,"hold_group":false,
                "keep_steps":true,"max_result":1048576,"max_log":262144}}"#;
        let rules = decode(spelled_out);
        assert_eq!(encode(rules.lease, &rules.of_type), r#"{"external":{}}"#);
    }

    #[test]
    fn a_key_that_an_earlier_release_stored_is_ignored() {
        let rules = decode(r#"{"max_attempts":7,"trial":{"pause":[5,["trapped"]]},"provisional":true}"#);
        assert_eq!(rules.of_type.retry.max_attempts, 7);
    }

    #[test]
    fn a_column_without_rules_means_the_defaults() {
        for text in ["", "    ", "lost\"]}  ", "[]", r#"{"lease":"long"}"#] {
            assert_eq!(decode(text), AttemptRules::default(), "{text}");
        }
    }
}
