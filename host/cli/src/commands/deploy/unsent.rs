//! Names the settings in a project's jobq.toml that a deploy doesn't send.

use jobq_config::{CEILING_KEYS, SANDBOX_KEYS};
use jobq_daemon::api::releases::ReleaseFields;
use serde_json::Value;

use super::settings_file::SettingsFile;

/// The tables whose keys go into a release.
const SENT_TABLES: [&str; 4] = ["defaults", "jobs", "grants", "schedules"];

/// Returns a sentence for each kind of setting that isn't in `release`.
pub(super) fn notes(source: &SettingsFile, release: &ReleaseFields) -> Vec<String> {
    let mut of_daemon = Vec::new();
    for (table, keys) in entries(&source.written).filter(|(table, _)| !SENT_TABLES.contains(&table.as_str())) {
        of_daemon.extend(entries(keys).map(|(key, _)| format!("{table}.{key}")));
    }
    // It says where the project's handlers are, so it has had its effect.
    of_daemon.retain(|key| key != "plugins.dir");

    let mut of_workers = Vec::new();
    let mut unused = Vec::new();
    for (name, table) in entries(&source.written["jobs"]) {
        let keys_among = |keys: &[&str]| -> Vec<String> {
            let found = entries(table).filter(|(key, _)| keys.contains(&key.as_str()));
            found.map(|(key, _)| format!("jobs.{name}.{key}")).collect()
        };
        if !release.types.keys().any(|job_type| source.table_name(job_type) == *name) {
            unused.push(format!("jobs.{name}"));
        } else if table["handler"] == "external" {
            of_workers.extend(keys_among(SANDBOX_KEYS));
        } else {
            of_daemon.extend(keys_among(CEILING_KEYS));
        }
    }

    let groups = [
        (of_daemon, "only the daemon's own jobq.toml can set them"),
        (of_workers, "their types are external"),
        (unused, "no handler in this project uses them"),
    ];
    let groups = groups.into_iter().filter(|(keys, _)| !keys.is_empty());
    groups
        .map(|(keys, reason)| format!("these settings aren't deployed, because {reason}: {}", keys.join(", ")))
        .collect()
}

fn entries(table: &Value) -> impl Iterator<Item = (&String, &Value)> {
    table.as_object().into_iter().flatten()
}
