//! Records how the host answers the calls of workflows, in `tests/support/workflows.ndjson`.
//!
//! The fake of each SDK replays that file, so a rule that changes here fails every fake that hasn't followed. After
//! such a change, run this test with `BLESS=1`.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod chosen;
mod host;
mod random;
mod script;

use std::fs;
use std::path::Path;

#[tokio::test]
async fn the_scripts_for_the_fakes_have_the_answers_of_the_host() {
    let mut recorded = String::new();
    for script in chosen::scripts().into_iter().chain(random::scripts()) {
        recorded += &serde_json::to_string(&host::record(script).await).unwrap();
        recorded.push('\n');
    }

    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/support/workflows.ndjson");
    if std::env::var_os("BLESS").is_some() {
        fs::write(&path, &recorded).unwrap();
    }
    let committed = fs::read_to_string(path).unwrap();
    for (recorded, committed) in recorded.lines().zip(committed.lines()) {
        assert_eq!(
            recorded, committed,
            "the host answers differently; run this test with BLESS=1, and adapt the fakes"
        );
    }
    assert_eq!(recorded.lines().count(), committed.lines().count(), "run this test with BLESS=1");
}
