//! Notes about the settings of external types that only the sandbox could enforce.

use jobq_config::{SANDBOX_KEYS, Settings, Written};
use serde_json::Value;

/// The keys for the sandbox that the SDKs' worker commands apply too, or that only name other tables.
const APPLIED_KEYS: [&str; 3] = ["env", "secrets", "grants"];

/// Returns the notes for each external type that has grants or limits of the sandbox, in its own table or through
/// `grants`.
pub(super) fn unenforced_settings(settings: &Settings, written: &Written) -> Vec<String> {
    let tables = settings.as_written().unwrap_or_default();
    let mut notes = Vec::new();
    for name in settings.worker.job_types.external().map(|name| name.as_str()) {
        let own: Vec<String> =
            unenforced_keys().filter(|key| written.has_key(name, key)).map(|key| format!("`{key}`")).collect();
        for (key, what, found) in [("handler", "settings", own), ("grants", "shared `grants`", shared(name, &tables))] {
            if !found.is_empty() {
                let note = format!(
                    "`{name}` is external, so these {what} aren't enforced: {}. Its worker has the access of its own \
                     process",
                    found.join(", ")
                );
                notes.push(written.note(&["jobs", name, key], &note));
            }
        }
    }
    for (name, warning) in settings.unmapped_directories() {
        notes.push(written.note(&["jobs", name.as_str(), "dirs"], &warning));
    }
    notes
}

fn unenforced_keys() -> impl Iterator<Item = &'static str> {
    SANDBOX_KEYS.iter().copied().filter(|key| !APPLIED_KEYS.contains(key))
}

/// Names each unenforced key in the `[grants.NAME]` tables that the type `name` lists.
fn shared(name: &str, tables: &Value) -> Vec<String> {
    let mut found = Vec::new();
    for listed in tables["jobs"][name]["grants"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        let keys = unenforced_keys().filter(|key| tables["grants"][listed].get(key).is_some());
        found.extend(keys.map(|key| format!("`{key}` of `{listed}`")));
    }
    found
}
