//! Files that two packages need are copied, because each package is published on its own.

use super::read;

/// The folder in a client, the folder in the sandbox's SDK, and the files that they share.
const COPIES: [(&str, &str, &[&str]); 3] = [
    (
        "clients/node/src/worker",
        "guest-sdk/js/sdk/attempt",
        &[
            "abort-timeouts.js",
            "failures.js",
            "late-timers.js",
            "races.js",
            "rebuild.js",
            "scheduler.js",
            "snapshot.js",
            "timer-names.js",
            "timers.js",
        ],
    ),
    ("clients/node/src/worker", "guest-sdk/js/sdk/fake", &["garbage.js"]),
    (
        "clients/python/jobq_client/worker",
        "guest-sdk/python/sdk/jobq",
        &[
            "activity.py",
            "failures.py",
            "late_timers.py",
            "leftovers.py",
            "rebuild.py",
            "scheduler.py",
            "snapshot.py",
            "start_order.py",
            "timer_names.py",
            "timers.py",
        ],
    ),
];

#[test]
fn the_clients_and_the_sdks_have_identical_copies() {
    for (client, sdk, files) in COPIES {
        for file in files {
            let is_identical = read(&format!("{client}/{file}")) == read(&format!("{sdk}/{file}"));
            assert!(is_identical, "{file} differs between {client} and {sdk}");
        }
    }
}
