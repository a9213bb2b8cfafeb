//! Keeps the clock of the host away from stored times, which are by the clock of the database (I26).

use super::sources;

/// The files below `host/` that may read the wall clock of the host, because they don't compare it with a stored time.
const ALLOWED: [&str; 18] = [
    // These stand in for the database's clock, or compare the two clocks.
    "queue/src/model/value/timestamp.rs",
    "queue/src/postgres/db/session.rs",
    "queue/src/postgres/stats/health.rs",
    "queue/src/sqlite/",
    // These work without a queue.
    "cli/src/bench/",
    "cli/src/commands/check/",
    "cli/src/commands/plugin/",
    "sandbox/src/",
    // This adds the offset that the daemon reports.
    "cli/src/client/mod.rs",
    // This puts the time in a job's id.
    "daemon/src/api/jobs/automatic_key.rs",
    // These put the time on log lines and reports.
    "cli/src/print/log.rs",
    "worker/src/attempt/log.rs",
    "worker/src/handlers/native.rs",
    "worker/src/handlers/native_job.rs",
    "worker/src/telemetry/",
    // These check a certificate, reject dates in a thousand years, or need a number that differs after a restart.
    "daemon/src/server/mod.rs",
    "daemon/src/api/format/parse.rs",
    "daemon/src/server/feed.rs",
];

#[test]
fn stored_times_are_compared_only_with_the_clock_of_the_database() {
    let mut found = Vec::new();
    for (file, code) in sources("host") {
        if !file.contains("/src/") || ALLOWED.iter().any(|allowed| file.starts_with(allowed)) {
            continue;
        }
        let code = code.split("#[cfg(test)]\nmod ").next().unwrap_or_default();
        if ["Timestamp::now", "SystemTime::now", "Zoned::now"].iter().any(|call| code.contains(call)) {
            found.push(file);
        }
    }
    assert!(found.is_empty(), "call `now()` on the store instead of reading the clock of the host in {found:#?}");
}
