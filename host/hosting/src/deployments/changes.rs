//! What differs between two versions of a type or a schedule.

use jobq_sandbox::Grants;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::time::Duration;

use jobq_config::Settings;
use jobq_queue::{DeploymentSpec, JobType, ScheduleSpec};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::type_options::{DeployedOptions, settings_of};
use crate::ceiling::describe_dir;

/// The settings that list grants, in the order of [`grants`].
const GRANTS: [&str; 6] = ["dirs", "enqueue", "http", "private_hosts", "read_results", "tcp"];

/// What a release does to a type, a schedule or one of their settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "ReleaseAction")]
pub enum Action {
    /// It didn't exist before.
    Add,
    /// It differs.
    Change,
    /// It stays as it is.
    Keep,
    /// It no longer exists.
    Remove,
}

impl Action {
    /// Compares the states `before` and `after` a release.
    pub fn between<T: PartialEq>(before: Option<T>, after: Option<T>) -> Self {
        match (before, after) {
            (before, after) if before == after => Self::Keep,
            (None, _) => Self::Add,
            (_, None) => Self::Remove,
            _ => Self::Change,
        }
    }
}

/// One difference between two versions. Each item that a list of grants gains or loses is one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ReleaseDetail")]
pub struct Detail {
    /// `code`, the key of a setting, `env.NAME` or `secrets.NAME`.
    pub key: String,
    /// Whether it is added, changed or removed.
    pub action: Action,
    /// Its earlier value in words; `null` if it had none, or if it is a variable, a secret or a payload.
    pub before: Option<String>,
    /// Its new value, likewise.
    pub after: Option<String>,
}

/// Names what differs between two versions.
pub(super) fn names(
    old: Option<&DeploymentSpec>,
    new: &DeploymentSpec,
    has_same_secret: impl Fn(&str) -> bool,
) -> Vec<String> {
    let mut changes = Vec::new();
    if old.is_none_or(|old| old.code_digest != new.code_digest || old.extension != new.extension) {
        changes.push("code".to_owned());
    }

    // If the old settings can't be read, every new one is a change.
    let old_settings = old.and_then(|old| settings_of(old).ok()).unwrap_or_default();
    let new_settings = settings_of(new).unwrap_or_default();
    let keys: BTreeSet<&String> = old_settings.keys().chain(new_settings.keys()).collect();
    for key in keys.into_iter().filter(|key| old_settings.get(*key) != new_settings.get(*key)) {
        changes.push(format!("settings.{key}"));
    }

    let names: BTreeSet<&String> = old.into_iter().chain([new]).flat_map(|spec| &spec.secret_names).collect();
    for name in names.into_iter().filter(|name| !new.secret_names.contains(name) || !has_same_secret(name)) {
        changes.push(format!("secrets.{name}"));
    }

    // The digest can differ even if no value does: the secrets were encrypted with a new key, or the stored settings
    // aren't the text that the old digest covers.
    if changes.is_empty()
        && let Some(old) = old
        && old.digest != new.digest
    {
        changes.push(if old.sealed_secrets == new.sealed_secrets { "settings" } else { "secrets" }.to_owned());
    }
    changes
}

/// Describes what differs between two versions of `job_type`. `changes` are their [`names`].
///
/// Grants are compared as they take effect, so that grants inherited from the ceiling are shown too.
pub(super) fn details(
    job_type: &JobType,
    old: Option<&DeploymentSpec>,
    new: &DeploymentSpec,
    changes: &[String],
    settings: &Settings,
) -> Vec<Detail> {
    let before = old.map(values).unwrap_or_default();
    let mut details = compare(&before, &values(new));
    let old_grants = old.map(|old| grants(job_type, old, settings)).unwrap_or_default();
    let new_grants = grants(job_type, new, settings);
    for (key, grant) in new_grants.difference(&old_grants).cloned() {
        details.push(Detail { key: key.to_owned(), action: Action::Add, before: None, after: Some(grant) });
    }
    for (key, grant) in old_grants.difference(&new_grants).cloned() {
        details.push(Detail { key: key.to_owned(), action: Action::Remove, before: Some(grant), after: None });
    }

    for key in changes {
        let Some(name) = key.strip_prefix("secrets.") else { continue };
        let has = |spec: &DeploymentSpec| spec.secret_names.iter().any(|own| own == name);
        let action = match (old.is_some_and(has), has(new)) {
            (false, _) => Action::Add,
            (true, true) => Action::Change,
            (true, false) => Action::Remove,
        };
        details.push(Detail { key: key.clone(), action, before: None, after: None });
    }
    details
}

/// Describes what differs between two schedules.
pub(super) fn schedule_details(old: Option<&ScheduleSpec>, new: &ScheduleSpec) -> Vec<Detail> {
    compare(&old.map(schedule_values).unwrap_or_default(), &schedule_values(new))
}

fn compare(before: &BTreeMap<String, String>, after: &BTreeMap<String, String>) -> Vec<Detail> {
    let keys: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let detail = |key: &String| {
        let action = Action::between(before.get(key), after.get(key));
        // These often come from variables, and the output of a deploy often ends up in a log.
        if key == "payload" || key.starts_with("env.") {
            return Detail { key: key.clone(), action, before: None, after: None };
        }
        Detail { key: key.clone(), action, before: before.get(key).cloned(), after: after.get(key).cloned() }
    };
    keys.into_iter().map(detail).filter(|detail| detail.action != Action::Keep).collect()
}

/// Returns the code and the settings of a version in words, except for its [`grants`].
fn values(spec: &DeploymentSpec) -> BTreeMap<String, String> {
    let mut values = BTreeMap::new();
    if spec.has_code() {
        values.insert(
            "code".to_owned(),
            format!("{} file with SHA-256 {:.8}", spec.extension, spec.code_digest.to_string()),
        );
    }
    for (key, value) in settings_of(spec).unwrap_or_default() {
        match value {
            Value::Object(variables) if key == "env" => {
                values.extend(variables.iter().map(|(name, value)| (format!("env.{name}"), value.to_string())));
            }
            _ if GRANTS.contains(&key.as_str()) => {}
            Value::String(text) => _ = values.insert(key, text),
            value => _ = values.insert(key, value.to_string()),
        }
    }
    values
}

/// Returns each thing that a version is granted, with the key of that grant.
fn grants(job_type: &JobType, spec: &DeploymentSpec, settings: &Settings) -> BTreeSet<(&'static str, String)> {
    let Ok(DeployedOptions { options, .. }) = DeployedOptions::read(job_type, spec, settings) else {
        return BTreeSet::new();
    };
    let own = if spec.has_code() { options.grants } else { Grants::default() };
    let lists = [
        texts(own.dirs.iter().map(describe_dir)),
        texts(&own.enqueue),
        texts(&own.http),
        texts(&own.private_hosts),
        texts(options.read_results.iter()),
        texts(&own.tcp),
    ];
    GRANTS.into_iter().zip(lists).flat_map(|(key, list)| list.into_iter().map(move |grant| (key, grant))).collect()
}

fn schedule_values(spec: &ScheduleSpec) -> BTreeMap<String, String> {
    let ScheduleSpec { name: _, job_type, payload, cron, every_ms, zone, missed, overlap, jitter_ms } = spec.clone();
    let duration = |millis: i64| jobq_duration::format(Duration::from_millis(millis.unsigned_abs()));
    let values = [
        ("type", Some(job_type)),
        ("payload", Some(payload)),
        ("cron", cron),
        ("every", every_ms.map(duration)),
        ("zone", Some(zone)),
        ("missed", Some(missed)),
        ("overlap", Some(overlap)),
        ("jitter", Some(duration(jitter_ms))),
    ];
    values.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect()
}

fn texts(items: impl IntoIterator<Item = impl Display>) -> Vec<String> {
    items.into_iter().map(|item| item.to_string()).collect()
}
