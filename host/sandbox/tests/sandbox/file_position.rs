//! A guest's reads and writes happen where POSIX says, or the attempt fails before they do harm.

use std::fs;

use jobq_sandbox::{DirGrant, GuestOutcome};
use serde_json::json;

use super::support::Run;

/// Performs `actions` of the `files` guest on a file that contains `abcdef`. Returns the outcome and the file's text.
async fn transfer(op: &str, actions: &str) -> (GuestOutcome, String) {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("file");
    fs::write(&path, "abcdef").expect("written");
    let mut run = Run::guest("files", &json!([{"op": op, "path": "/granted/file", "text": actions}]).to_string());
    run.grants.dirs = vec![DirGrant { host: dir.path().to_path_buf(), guest: "/granted".into(), write: true }];
    let outcome = run.alone().await.outcome;
    (outcome, fs::read_to_string(path).expect("readable"))
}

#[test]
async fn reads_and_writes_share_one_position() {
    for (op, actions, reads, text) in [
        ("edit", "<9 <9 +gh <1 <9 <9", "abcdef||g|h|", "abcdefgh"),
        ("edit", "<1 >B >C", "a", "aBCdef"),
        ("edit", ">A <1 <1", "b|c", "Abcdef"),
        ("edit", "<1 @1 >B @2 <1 @3 >D", "a|c", "aBcDef"),
        ("edit", "<9 <9 >g <9 >h +i <9", "abcdef|||i", "abcdefghi"),
        ("extend", "<9 <9 >g <9", "abcdef||", "abcdefg"),
        ("extend", "<1 >g >h @0 <9", "a|abcdefgh", "abcdefgh"),
    ] {
        let (outcome, written) = transfer(op, actions).await;
        let GuestOutcome::Completed(result) = &outcome else { panic!("{actions}: {outcome:?}") };
        assert_eq!((result.as_str(), written.as_str()), (json!([reads]).to_string().as_str(), text), "{actions}");
    }
}

#[test]
async fn a_lost_position_fails_the_attempt() {
    for (op, actions, text) in
        [("edit", "<1 >B <1", "aBcdef"), ("edit", ">A <1 >C", "Abcdef"), ("extend", "<1 >g <1", "abcdefg")]
    {
        let (outcome, written) = transfer(op, actions).await;
        let GuestOutcome::Trapped(message) = &outcome else { panic!("{actions}: {outcome:?}") };
        assert!(message.contains("open the file twice"), "{message}");
        assert_eq!(written, text, "{actions}");
    }
}

#[test]
async fn a_read_after_an_append_is_right_or_fails() {
    for (actions, right) in
        [(">AB @6 <9", "AB"), (">AB @2 <2", "cd"), ("<2 >AB <9", "ab|"), ("@2 <2 >A @5 <9", "cd|fA")]
    {
        match transfer("extend", actions).await.0 {
            GuestOutcome::Completed(result) => assert_eq!(result, json!([right]).to_string(), "{actions}"),
            other => assert!(format!("{other:?}").contains("open the file twice"), "{actions}: {other:?}"),
        }
    }
}
