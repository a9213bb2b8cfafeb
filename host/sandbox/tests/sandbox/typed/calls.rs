//! What a function's return value means for its attempt, and how its instance is treated.

use std::assert_matches;
use std::time::Duration;

use jobq_sandbox::{GuestOutcome, Kind, Reuse, Secret};

use super::guests::{Echo, plugin};
use crate::support::Run;

fn completed(result: &str) -> GuestOutcome {
    GuestOutcome::Completed(result.to_owned())
}

fn failed(message: &str) -> GuestOutcome {
    GuestOutcome::Failed { message: message.to_owned(), after: None }
}

#[test]
async fn ok_completes_the_job_and_err_fails_the_attempt() {
    let types = "variant custom { fatal(string), snooze(u64) }";
    for (ty, value, expected) in [
        ("result<string, string>", r#"{"ok": "a"}"#, completed(r#""a""#)),
        ("result<string, string>", r#"{"err": "no \"a\""}"#, failed(r#"no "a""#)),
        ("result<_, string>", r#""ok""#, completed("null")),
        ("result<string>", r#""err""#, failed("the function returned `err`")),
        ("result<result<u8, u8>, u8>", r#"{"ok": {"err": 1}}"#, completed(r#"{"err":1}"#)),
        ("option<result<u8, u8>>", r#"{"err": 1}"#, completed(r#"{"err":1}"#)),
        ("result<u8, custom>", r#"{"err": {"fatal": "no"}}"#, failed(r#"{"fatal":"no"}"#)),
    ] {
        assert_eq!(Echo::returning(types, ty).run(value).alone().await.outcome, expected, "{ty}");
    }
}

#[test]
async fn a_job_error_has_its_meaning() {
    let echo = Echo::returning("use jobq:handler/types@0.1.1.{job-error};", "result<u8, job-error>");
    let later = GuestOutcome::Failed { message: "busy".to_owned(), after: Some(Duration::from_millis(7)) };
    for (error, expected) in [
        (r#"{"retry": "again"}"#, failed("again")),
        (r#"{"retry-after": {"message": "busy", "after-ms": 7}}"#, later),
        (r#"{"fatal": "never"}"#, GuestOutcome::Fatal("never".to_owned())),
        (r#"{"snooze": 9}"#, GuestOutcome::Snoozed(Duration::from_millis(9))),
    ] {
        assert_eq!(echo.run(&format!(r#"{{"err": {error}}}"#)).alone().await.outcome, expected);
    }
}

#[test]
async fn a_function_without_a_return_value_completes_with_null() {
    let plugin = plugin("world w { export f: func(); }", r#"(func (export "f"))"#);
    assert_eq!((plugin.kind(), plugin.export(), plugin.is_async()), (Kind::Function, Some("f"), false));
    assert_eq!(Run::of(plugin, "{}").alone().await.outcome, completed("null"));
}

#[test]
async fn max_result_applies_to_the_json() {
    let mut run = Echo::returning("", "list<u16>").run("[1000, 2000]");
    run.limits.max_result = "[1000,2000]".len();
    assert_eq!(run.alone().await.outcome, completed("[1000,2000]"));
    run.limits.max_result -= 1;
    let outcome = run.alone().await.outcome;
    assert_matches!(&outcome, GuestOutcome::Withheld(error) if error.contains("`max_result`"));
}

#[test]
async fn an_async_function_can_wait_for_wasi() {
    let wit = "world w { import wasi:clocks/monotonic-clock@0.3.0; export nap: async func(nanos: u64) -> u32; }
        package wasi:clocks@0.3.0 { interface monotonic-clock { wait-for: async func(how-long: u64); } }";
    let fields = r#"
        (import "wasi:clocks/monotonic-clock@0.3.0" "wait-for" (func $wait (param i64)))
        (import "[export]$root" "[task-return]nap" (func $return (param i32)))
        (func (export "[async-lift]nap") (param i64) (result i32)
            (call $wait (local.get 0))
            (call $return (i32.const 7))
            (i32.const 0))
        (func (export "[callback][async-lift]nap") (param i32 i32 i32) (result i32) unreachable)"#;
    let plugin = plugin(wit, fields);
    assert!(plugin.is_async());
    assert_eq!(Run::of(plugin.clone(), r#"{"nanos": 1000000}"#).alone().await.outcome, completed("7"));

    let endless = Run::of(plugin, r#"{"nanos": 3600000000000}"#).timeout(Duration::from_millis(50));
    assert_matches!(endless.alone().await.outcome, GuestOutcome::TimedOut(_));
}

#[test]
async fn an_instance_is_reused_only_if_it_imports_reuse() {
    let counter = r#"(global $calls (mut i32) (i32.const 0))
        (func (export "count") (result i32)
            (global.set $calls (i32.add (global.get $calls) (i32.const 1)))
            (global.get $calls))"#;
    let import = r#"(import "jobq:handler/reuse@0.1.1" "is-enabled" (func (result i32)))"#;
    let wit = "world w { import jobq:handler/reuse@0.1.1; export count: func() -> u32; }";
    for (import, second) in [(import, "2"), ("", "1")] {
        let mut run = Run::of(plugin(wit, &format!("{import} {counter}")), "{}");
        run.call.reuse = Some(Reuse::default());
        assert_eq!(run.alone().await.outcome, completed("1"));
        assert_eq!(run.alone().await.outcome, completed(second));
    }
}

#[test]
async fn an_async_instance_is_never_reused() {
    let wit = "world w { import jobq:handler/reuse@0.1.1; export count: async func() -> u32; }";
    let fields = r#"
        (import "jobq:handler/reuse@0.1.1" "is-enabled" (func (result i32)))
        (import "[export]$root" "[task-return]count" (func $return (param i32)))
        (global $calls (mut i32) (i32.const 0))
        (func (export "[async-lift]count") (result i32)
            (global.set $calls (i32.add (global.get $calls) (i32.const 1)))
            (call $return (global.get $calls))
            (i32.const 0))
        (func (export "[callback][async-lift]count") (param i32 i32 i32) (result i32) unreachable)"#;
    let mut run = Run::of(plugin(wit, fields), "{}");
    run.call.reuse = Some(Reuse::default());
    for _ in 0..2 {
        assert_eq!(run.alone().await.outcome, completed("1"));
    }
}

#[test]
async fn a_secret_is_found_in_bytes_and_redacted_from_the_error_about_a_payload() {
    let outcome = async |ty: &str, value: &str| {
        let mut run = Echo::returning("", ty).run(value);
        run.grants.secrets = [("KEY".to_owned(), Secret::new("a-long-secret"))].into_iter().collect();
        run.alone().await.outcome
    };
    let base64 =
        |bytes: &[u8]| format!(r#""{}""#, base64::Engine::encode(&base64::engine::general_purpose::STANDARD, bytes));
    assert_eq!(
        outcome("list<u8>", &base64(b"\xffa-long-secret\xfe")).await,
        GuestOutcome::with_secret_in_result("KEY")
    );
    let error = outcome("list<u16>", r#""a-long-secret""#).await;
    assert_matches!(&error, GuestOutcome::Fatal(text) if text.contains("[secret KEY]"));
}
