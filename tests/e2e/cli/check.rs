//! `jobq check`: it tries what `jobq run` needs, and agrees with the daemon and `enqueue` about which types are served.

use jobq_harness::{needs_linux, skip};
use rcgen::{CertificateParams, KeyPair, date_time_ymd};

use crate::project::{CommandOutput, JOBQ, TestProject};

/// Returns a project in which `flaky.wasm` is the plugin of the type `mailer`, so that no daemon serves a type `flaky`.
fn renamed() -> TestProject {
    let project = TestProject::new("[jobs.mailer]\nplugin = \"flaky.wasm\"\n");
    project.plugin("flaky", "echo");
    project
}

#[test]
fn enqueue_refuses_a_type_whose_file_serves_another_one() {
    let project = renamed();
    let captured = project.jobq(&["enqueue", "flaky", "{}"]);
    assert_eq!((captured.code, captured.stdout.as_str()), (3, ""), "{captured:?}");
    let expected = "nothing serves the type `flaky`: `flaky.wasm` is the plugin of `[jobs.mailer]`";
    assert!(captured.stderr.contains(expected), "{captured:?}");
    project.enqueue("mailer", "{}", &[]);
    project.enqueue("flaky", "{}", &["--force"]);
}

#[test]
fn an_import_needs_a_grant_in_only_one_of_the_types_that_share_a_plugin() {
    let settings = "[jobs.a]\nplugin = 'follow.wasm'\n[jobs.b]\nplugin = 'follow.wasm'\n";
    let project = TestProject::new(settings);
    project.plugin("follow", "follow");
    assert_eq!(notes(&project).matches("needs a grant").count(), 2);
    project.configure(&format!("{settings}enqueue = ['a']"));
    assert_eq!(notes(&project).matches("needs a grant").count(), 0);
}

/// Runs `jobq check`, asserts that it finds problems, and returns its output.
fn problems(project: &TestProject) -> String {
    let captured = project.jobq(&["check"]);
    assert_eq!((captured.code, captured.stderr.as_str()), (5, ""), "{captured:?}");
    captured.stdout
}

/// Runs `jobq check`, asserts that it finds no problems, and returns its output.
fn notes(project: &TestProject) -> String {
    let captured = project.jobq(&["check"]);
    assert_eq!((captured.code, captured.stderr.as_str()), (0, ""), "{captured:?}");
    captured.stdout
}

#[test]
fn check_serves_the_types_that_the_daemon_serves() {
    let project = renamed();
    let captured = notes(&project);
    assert!(captured.ends_with("types that can be served: mailer\n"), "{captured}");
    project.daemon();
    let listed = project.jobq(&["plugin", "list", "-o", "ndjson"]).stdout;
    assert!(listed.contains(r#""type":"mailer""#) && !listed.contains(r#""type":"flaky""#), "{listed}");
}

#[test]
fn check_explains_a_type_of_the_worker_that_nothing_serves() {
    let project = TestProject::new(
        "[worker]\ntypes = [\"flaky\", \"maler\", \"mailer\"]\n[jobs.mailer]\nplugin = \"flaky.wasm\"\n",
    );
    project.plugin("flaky", "echo");
    let captured = problems(&project);
    let names = "`worker.types` names `flaky`, but nothing serves the type `flaky`: `flaky.wasm` is the plugin of `[jobs.mailer]`";
    assert!(captured.contains(names), "{captured}");
    assert!(captured.contains("add `[jobs.flaky]`, or remove `flaky` from `worker.types`"), "{captured}");
    assert!(captured.contains("did you mean `mailer`?") && captured.contains("2 problems"), "{captured}");
}

#[test]
fn check_refuses_a_type_without_its_plugin_file() {
    let project = TestProject::new("[jobs.report]\nplugin = \"reports.wasm\"\n");
    let captured = problems(&project);
    assert!(
        captured.contains("nothing serves the type `report`: its plugin `plugins/reports.wasm` does not exist"),
        "{captured}"
    );
    assert!(captured.contains("[jobq.toml:2:1]") && !captured.contains("os error"), "{captured}");
}

#[test]
fn check_goes_on_after_an_invalid_setting_and_exits_like_other_commands() {
    let project =
        TestProject::new("[worker]\nleese = \"15s\"\n[jobs.echo]\ndirs = [{ host = \"in\", guest = \"/in\" }]\n");
    project.plugin("echo", "echo").plugin("bad", "echo");
    std::fs::write(project.path("plugins/bad.wasm"), "hello").unwrap();
    let captured = project.jobq(&["check"]);
    for problem in ["leese", "which does not exist", "plugin `bad.wasm` of type `bad`", "3 problems"] {
        assert!(captured.stdout.contains(problem), "{problem}: {}", captured.stdout);
    }
    assert!(captured.stdout.ends_with("types that can be served: echo\n"), "{}", captured.stdout);
    assert_eq!((captured.code, project.jobq(&["run"]).code, project.jobq(&["cleanup"]).code), (2, 2, 2));
}

#[test]
fn check_notes_files_that_no_type_can_have() {
    let project = TestProject::new("[jobs.named]\nplugin = \"by name.wasm\"\n");
    project.plugin("with space", "echo").plugin("by name", "echo");
    std::fs::write(project.path("plugins/typo.wsm"), "").unwrap();
    let captured = notes(&project);
    assert!(captured.contains("note: `with space.wasm` serves nothing: a job type has"), "{captured}");
    assert!(captured.contains("note: `typo.wsm` serves nothing: its name has to end in `.wasm`"), "{captured}");
    assert!(captured.ends_with("0 problems, 2 notes; types that can be served: named\n"), "{captured}");
}

/// A directory in which even root can't create files.
const NOT_WRITABLE: &str = "/sys/kernel";

#[test]
fn check_refuses_a_database_that_the_daemon_could_not_write() {
    needs_linux("/sys");
    let refuse = |database: &str, reason: &str| {
        let project = TestProject::new(&format!("[queue]\ndatabase = \"{database}\"\n"));
        std::fs::write(project.path("text"), "not a database, but text").unwrap();
        let captured = problems(&project);
        assert!(captured.contains(reason) && captured.contains("[jobq.toml:2:1]"), "{captured}");
        assert_ne!(project.jobq(&["run"]).code, 0, "the daemon starts on {database}");
        let files = std::fs::read_dir(project.path("")).unwrap().map(|entry| entry.unwrap().file_name());
        assert!(!files.into_iter().any(|name| name.to_string_lossy().starts_with(".jobq-check")), "{database}");
    };
    refuse("missing/jobq.db", "the directory `missing` of the database does not exist");
    refuse("text/jobq.db", "the directory `text` of the database is not a directory");
    refuse("text", "`text` is not a SQLite database");
    refuse("plugins", "the database `plugins` is not a regular file");
    refuse(&format!("{NOT_WRITABLE}/jobq.db"), "is not writable: permission denied");
}

#[test]
fn check_accepts_the_database_of_a_queue_and_leaves_it_alone() {
    let project = TestProject::new("");
    project.plugin("echo", "echo").enqueue("echo", "{}", &[]);
    let before = std::fs::read(project.path("jobq.db")).unwrap();
    notes(&project);
    assert!(std::fs::read(project.path("jobq.db")).unwrap() == before);
}

#[test]
fn check_notes_a_cache_that_cannot_be_written() {
    needs_linux("/sys");
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    std::fs::write(project.path("jobq.toml"), format!("[plugins]\ncache_dir = \"{NOT_WRITABLE}/cache\"\n")).unwrap();
    let captured = notes(&project);
    assert!(captured.contains("jobq.toml:2: the cache directory `/sys/kernel/cache` is not used"), "{captured}");
}

#[test]
fn check_notes_a_cache_that_is_mounted_noexec() {
    // In the user namespace of anyone but root, `/` has an unknown owner, so jobq would refuse the cache for that
    // reason.
    if !rustix::process::geteuid().is_root() {
        skip("only root can mount a cache directory that jobq trusts");
    }
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let mut check = project.with_tmpfs("noexec,mode=700", JOBQ);
    let output = CommandOutput::from(check.arg("check").env("JOBQ_PLUGINS__CACHE_DIR", "disk/cache").output().unwrap());
    assert_eq!(output.code, 0, "{output:?}");
    // The portable code can't see the flag.
    assert_eq!(output.stdout.contains("on a file system mounted `noexec`"), !cfg!(feature = "portable"), "{output:?}");
}

#[test]
fn check_notes_slots_that_need_more_memory_than_there_is() {
    let project = TestProject::new("[worker]\nconcurrency = 10000\n[defaults]\nmemory = \"4GiB\"\n");
    project.plugin("echo", "echo");
    let captured = notes(&project);
    assert!(
        captured.contains("jobq.toml:2: 10000 concurrent attempts may use up to 39.1 TiB, but the memory"),
        "{captured}"
    );
    project.configure("[worker]\nconcurrency = 1\n");
    assert!(!notes(&project).contains("concurrent attempts may use"));
}

#[test]
fn the_certificate_of_the_http_interface_is_checked() {
    let project = TestProject::new("[server]\ntls = { cert = \"cert.pem\", key = \"key.pem\" }\n");
    // Test projects turn the HTTP server off, and then no certificate is needed.
    assert_eq!(project.jobq(&["check"]).code, 0);
    let check = || {
        let output = project.command(&["check"]).env_remove("JOBQ_SERVER__LISTEN").output().unwrap();
        (output.status.code(), String::from_utf8(output.stdout).unwrap())
    };
    let make = |until: i32| {
        let key = KeyPair::generate().unwrap();
        let mut made = CertificateParams::new(vec!["localhost".to_owned()]).unwrap();
        made.not_after = date_time_ymd(until, 1, 1);
        (made.self_signed(&key).unwrap().pem(), key.serialize_pem())
    };
    let (good, key) = make(4000);
    let (expired, its_key) = make(2020);
    let huge = "\n".repeat(4 << 20) + &good;
    for (cert, key, expected) in [
        (None, None, "cert.pem` does not exist"),
        (Some(&good), None, "key.pem` does not exist"),
        (Some(&huge), Some(&key), "larger than 4 MiB"),
        (Some(&key), Some(&key), "cert.pem` contains no certificate"),
        (Some(&good), Some(&good), "key.pem` contains no unencrypted private key"),
        (Some(&good), Some(&its_key), "is not the private key for the certificate"),
        (Some(&expired), Some(&its_key), "expired on 2020-01-01"),
    ] {
        for (name, content) in [("cert.pem", cert), ("key.pem", key)] {
            _ = std::fs::remove_file(project.path(name));
            content.iter().for_each(|content| std::fs::write(project.path(name), content).unwrap());
        }
        let (code, captured) = check();
        let words = captured.replace('\n', " ");
        assert!(code == Some(5) && words.contains(expected) && words.contains("jobq.toml:2"), "{expected}: {captured}");
    }
    // As Windows PowerShell saves them: with CRLF, in UTF-16 or in UTF-8 with a byte order mark.
    let [good, key] = [good, key].map(|text| format!("\u{feff}{}", text.replace('\n', "\r\n")));
    let utf16: Vec<u8> = good.encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(project.path("cert.pem"), utf16).unwrap();
    std::fs::write(project.path("key.pem"), key).unwrap();
    assert_eq!(check().0, Some(0));
}

#[test]
fn a_broken_plugin_does_not_stand_in_the_way_of_a_reload() {
    let project = TestProject::new("");
    project.plugin_bytes("broken", b"not a plugin");
    assert_eq!(project.jobq(&["check"]).code, 5);
    let captured = project.jobq(&["check", "--settings-only"]);
    assert_eq!((captured.code, captured.stdout.as_str()), (0, "0 problems, 0 notes in the settings\n"), "{captured:?}");
    project.configure("[worker]\nconcurrency = 0\n");
    assert_eq!(project.jobq(&["check", "--settings-only"]).code, 2);
}

#[test]
fn the_shared_grants_of_an_external_type_are_noted_unless_its_worker_applies_them() {
    let project = TestProject::new(
        "[grants.common]\nhttp = ['https://api.example.com']\nenv = { A = 'b' }\n\
         [grants.variables]\nenv = { C = 'd' }\n\
         [jobs.report]\nhandler = 'external'\ngrants = ['common', 'variables']\n\
         [jobs.quiet]\nhandler = 'external'\ngrants = ['variables']\n",
    );
    let notes = notes(&project);
    let expected = "jobq.toml:8: `report` is external, so these shared `grants` aren't enforced: `http` of `common`.";
    assert!(notes.contains(expected) && !notes.contains("`quiet`"), "{notes}");
}
