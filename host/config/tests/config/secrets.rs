//! Secrets are read only in order to run guests, and are never shown.

use std::ffi::OsString;
use std::fs;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use jobq_config::{Settings, check};
use tempfile::TempDir;

use super::environment;

const VALUE: &str = "hunter2hunter2";

/// Returns settings in which the type `a` has the secret `KEY`, read from `from`. Paths are relative to `dir`.
fn settings(dir: &TempDir, from: &str) -> Settings {
    let text = format!("[jobs.a]\nsecrets = {{ KEY = {from} }}\n");
    check(&text, "jobq.toml", dir.path(), &environment(&[])).unwrap()
}

fn with_variable(settings: Settings, value: Option<impl Into<OsString>>) -> Settings {
    Settings { variables: value.map(|value| ("THE_KEY".to_owned(), value)).into_iter().collect(), ..settings }
}

fn names(settings: &Settings) -> Vec<String> {
    settings.resolve("a").options.grants.secrets.names().map(str::to_owned).collect()
}

fn file(dir: &TempDir, bytes: &[u8], mode: u32) {
    let path = dir.path().join("key");
    fs::write(&path, bytes).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

#[test]
fn secrets_are_granted_only_after_they_are_read() {
    let dir = tempfile::tempdir().unwrap();
    let settings = settings(&dir, "{ env = \"THE_KEY\" }");
    assert!(names(&settings).is_empty());
    let settings = with_variable(settings, Some(VALUE)).with_secrets().unwrap();
    assert_eq!(names(&settings), ["KEY"]);
    assert!(settings.resolve("b").options.grants.secrets.is_empty());
}

#[test]
fn debug_output_shows_no_secret() {
    let dir = tempfile::tempdir().unwrap();
    let settings = with_variable(settings(&dir, "{ env = \"THE_KEY\" }"), Some(VALUE)).with_secrets().unwrap();
    let shown = format!("{settings:?} {settings:#?}");
    assert!(shown.contains("KEY") && !shown.contains("hunter2"), "{shown}");
}

#[test]
fn a_file_is_read_without_its_last_newline() {
    let dir = tempfile::tempdir().unwrap();
    let read = |bytes: &[u8]| {
        file(&dir, bytes, 0o640);
        settings(&dir, "{ file = \"key\" }").with_secrets().unwrap()
    };
    let plain = read(VALUE.as_bytes());
    for bytes in [format!("{VALUE}\n"), format!("{VALUE}\r\n"), format!("\u{feff}{VALUE}")] {
        assert_eq!(read(bytes.as_bytes()).worker, plain.worker);
    }
    let utf16: Vec<u8> = format!("\u{feff}{VALUE}\r\n").encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(read(&utf16).worker, plain.worker);
    assert_ne!(read(format!("{VALUE}\n\n").as_bytes()).worker, plain.worker, "only one of them");
    assert_eq!(plain.notes, Vec::<String>::new());
}

#[test]
fn a_file_that_everybody_can_read_is_noted() {
    let dir = tempfile::tempdir().unwrap();
    file(&dir, VALUE.as_bytes(), 0o644);
    let notes = settings(&dir, "{ file = \"key\" }").with_secrets().unwrap().notes;
    assert!(
        notes[0].starts_with("jobq.toml:2: every user of this machine can read") && notes[0].contains("chmod o-r"),
        "{notes:?}"
    );
}

#[test]
fn a_missing_or_invalid_secret_is_reported_with_its_line() {
    let dir = tempfile::tempdir().unwrap();
    let variable = settings(&dir, "{ env = \"THE_KEY\" }");
    for (value, expected) in [
        (None, "is not set"),
        (Some(OsString::new()), "is empty"),
        (Some("a\0b".into()), "contains a NUL"),
        (Some("1234567".into()), "is too short"),
        (Some("x".repeat(9000).into()), "is too long"),
        (Some(OsString::from_vec(vec![0xff; 10])), "is not UTF-8"),
    ] {
        let error = with_variable(variable.clone(), value).with_secrets().unwrap_err().to_string();
        assert!(error.contains(&format!("the secret `KEY` of `a` {expected}")), "{error}");
        assert!(error.contains("jobq.toml:2:") && error.contains("^^"), "{error}");
    }
    for (bytes, expected) in [
        (None, "cannot be read"),
        (Some(&b"\n"[..]), "is empty"),
        (Some(&b"hunt\0er2hunter2"[..]), "cannot be read: line 1 is not UTF-8 text"),
        (Some(&[b'x'; 20_000][..]), "is too long"),
    ] {
        _ = fs::remove_file(dir.path().join("key"));
        bytes.into_iter().for_each(|bytes| file(&dir, bytes, 0o600));
        let error = settings(&dir, "{ file = \"key\" }").with_secrets().unwrap_err().to_string();
        assert!(error.contains(&format!("the secret `KEY` of `a` {expected}")) && !error.contains("hunt"), "{error}");
    }
}

#[test]
fn a_pipe_is_refused_without_blocking() {
    let dir = tempfile::tempdir().unwrap();
    let made = std::process::Command::new("mkfifo").arg(dir.path().join("key")).status().unwrap();
    assert!(made.success());
    let error = settings(&dir, "{ file = \"key\" }").with_secrets().unwrap_err().to_string();
    assert!(error.contains("it is not a regular file"), "{error}");
}

#[test]
fn a_variable_can_set_where_a_secret_is() {
    let variables = [("JOBQ_JOBS__A__SECRETS__API_KEY__ENV", "ELSEWHERE"), ("JOBQ_JOBS__A__SECRETS__other__FILE", "f")];
    let settings = check("[jobs.a]\n", "jobq.toml", Path::new("conf"), &environment(&variables)).unwrap();
    let secrets: Vec<String> = settings.secrets.iter().map(ToString::to_string).collect();
    assert_eq!(secrets, ["API_KEY from the variable ELSEWHERE", "other from the file conf/f"]);
    let error =
        check("[jobs.a]\n", "jobq.toml", Path::new("conf"), &environment(&[("JOBQ_JOBS__A__SECRETS__API_KEY", VALUE)]));
    let error = error.unwrap_err().to_string();
    assert!(error.contains("jobs.a.secrets.API_KEY") && !error.contains("hunter2"), "{error}");
}
