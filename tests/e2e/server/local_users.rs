//! Without tokens, the API gives a local user no more than the database does.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::process::Command;

use jobq_harness::{needs_linux, skip};

use super::client::Served;

/// A user who owns no files, and that user's group.
const NOBODY: u32 = 65_534;

/// Sends a request as that user, and returns the response's body followed by its status.
fn curl(served: &Served, path: &str, more: &[&str]) -> String {
    needs_linux("the owner of a socket");
    if !rustix::process::geteuid().is_root() || cfg!(feature = "portable") {
        skip("only root can run a program as another user, and only Linux tells the daemon");
    }
    let mut command = Command::new("curl");
    command
        .args(["-q", "--silent", "--noproxy", "*", "--write-out", " %{http_code}"])
        .args(more)
        .arg(format!("http://{}{path}", served.address));
    let Ok(output) = command.current_dir("/").uid(NOBODY).gid(NOBODY).output() else { skip("curl isn't installed") };
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn a_user_who_cannot_write_the_database_gets_only_probes_and_metrics() {
    let served = Served::with("", &["echo"]);
    let id = served.project.enqueue("echo", r#""private""#, &[]);
    let job = ["--json", r#"{"type": "echo"}"#];
    for (path, more) in
        [(&*format!("/v1/jobs/{id}"), &[][..]), ("/v1/status", &[]), ("/v1/session", &[]), ("/v1/jobs", &job)]
    {
        let refused = curl(&served, path, more);
        assert!(refused.ends_with(" 401") && refused.contains("jobq token new"), "{path}: {refused}");
    }
    for path in ["/livez", "/metrics"] {
        assert!(curl(&served, path, &[]).ends_with(" 200"), "{path}");
    }
    assert!(!curl(&served, "/readyz", &[]).ends_with(" 401"));
    assert_eq!(served.project.count("SELECT count(*) FROM jobs"), 1);
    assert_eq!(served.get(&format!("/v1/jobs/{id}"))["payload"], r#""private""#);
}

#[test]
fn a_user_who_may_write_the_file_needs_no_token() {
    let served = Served::start(crate::project::TestProject::at(None, ""));
    let file = served.project.path("jobq.db");
    // This skips the test unless it runs as root.
    curl(&served, "/livez", &[]);
    for (directory, group, mode, status) in [
        (0o755, NOBODY, 0o660, "200"),
        (0o755, NOBODY, 0o640, "401"),
        (0o755, 0, 0o664, "401"),
        (0o755, 0, 0o666, "200"),
        (0o700, NOBODY, 0o666, "401"),
    ] {
        fs::set_permissions(served.project.path(""), Permissions::from_mode(directory)).unwrap();
        chown(&file, None, Some(group)).unwrap();
        fs::set_permissions(&file, Permissions::from_mode(mode)).unwrap();
        assert!(curl(&served, "/v1/status", &[]).ends_with(status), "{directory:o}, {group}, {mode:o}");
    }
}
