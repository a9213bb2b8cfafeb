//! Directory grants that would reach jobq's own files, or that a guest could redirect, are refused.

use std::fs;
use std::os::unix::fs::symlink;

use crate::project::TestProject;
use jobq_harness::needs_linux;

fn project(settings: &str) -> TestProject {
    let project = TestProject::new("");
    project.plugin("a", "noop").plugin("b", "noop");
    for dir in ["up/tpl", "data", "keys", "state"] {
        fs::create_dir_all(project.path(dir)).unwrap();
    }
    fs::write(project.path("keys/api"), "a secret value").unwrap();
    for (link, target) in [("alias", "."), ("up/out", "../data"), ("via", "up/out"), ("token", "keys/api")] {
        symlink(target, project.path(link)).unwrap();
    }
    fs::write(project.path("jobq.toml"), settings).unwrap();
    project
}

fn grant(job_type: &str, dir: &str, write: bool) -> String {
    format!("[jobs.{job_type}]\ndirs = [{{ host = '{dir}', guest = '/d', write = {write} }}]\n")
}

/// Asserts that the grant of `job_type` is refused. A daemon takes the type out of service, and its exit code also
/// depends on whether the database in the settings exists.
fn assert_refused_for(job_type: &str, project: &TestProject, expected: &str) {
    let plugin = format!("plugins/{job_type}.wasm");
    for command in [&["check", "--settings-only"][..], &["run", "--drain"], &["plugin", "run", &plugin]] {
        let output = project.jobq(command);
        let text = format!("{}{}", output.stdout, output.stderr);
        let is_out_of_service = output.code != 0 && text.contains(&format!("type `{job_type}` is out of service"));
        let is_refused = if command[0] == "run" { is_out_of_service } else { output.code == 2 };
        assert!(is_refused && text.contains(expected) && text.contains("help: move"), "{expected}: {output:?}");
    }
}

fn assert_refused(project: &TestProject, expected: &str) {
    assert_refused_for("a", project, expected);
}

#[gate_test]
fn a_grant_of_private_files_is_refused() {
    let header = "http = [{ origin = 'https://example.com', headers = { X = { file = 'keys/api' } } }]";
    for (dir, more, expected) in [
        (".", "", "read the database `jobq.db`"),
        ("/", "", "read the database"),
        ("alias", "", "read the database"),
        ("data/..", "", "read the database"),
        ("later", "[queue]\ndatabase = 'later/db/jobq.db'", "read the database"),
        (".", "[queue]\ndatabase = 'postgres://u:p@localhost/db'", "read the database credentials"),
        ("keys", "[queue]\ndatabase = 'postgres://localhost/db?passfile=keys/later'", "credentials in `keys/later`"),
        (".cache", "", "read the cache"),
        (".cache/jobq/workers", "[plugins]\ncache_dir = 'own'", "read the cache"),
        ("own/workers", "[plugins]\ncache_dir = 'own'", "read the cache"),
        ("keys", "[jobs.b]\nsecrets = { KEY = { file = 'token' } }", "read the secret `token`"),
        ("keys", header, "read the secret `keys/api`"),
        ("keys", "[server]\ntls = { cert = 'cert.pem', key = 'keys/api' }", "read the TLS key"),
    ] {
        assert_refused(&project(&(grant("a", dir, false) + more)), expected);
    }
}

#[test]
fn a_grant_of_the_daemons_memory_is_refused() {
    needs_linux("/proc");
    assert_refused(&project(&grant("a", "/proc/self", false)), "read the daemon's memory");
}

#[gate_test]
fn a_writable_grant_of_code_or_settings_is_refused() {
    assert_refused(&project(&grant("a", "plugins", true)), "replace the plugins");
    assert_refused(&project(&(grant("a", "up", true) + "[queue]\ndatabase = 'via/jobq.db'")), "replace the database");
    let server = "[queue]\ndatabase = 'postgres://localhost/db?sslrootcert=keys/ca.pem'";
    assert_refused(&project(&(grant("a", "keys", true) + server)), "replace the trusted certificates");
    for (file, expected) in [("plugins/b.wasm", "replace the plugin `"), ("jobq.toml", "replace the settings")] {
        let project = project(&grant("a", "data", true));
        fs::rename(project.path(file), project.path("data/real")).unwrap();
        symlink(project.path("data/real"), project.path(file)).unwrap();
        assert_refused(&project, expected);
    }
}

#[gate_test]
fn a_grant_that_is_reached_through_a_writable_one_is_refused() {
    for dir in ["up/tpl", "up/later", "up/out", "via", "up/tpl/../../data"] {
        let project = project(&(grant("a", "up", true) + &grant("b", dir, false)));
        assert_refused_for("b", &project, "which `a` could replace with a symbolic link");
    }
}

#[test]
fn harmless_overlaps_are_accepted() {
    for (read, write) in [("up", "up"), ("up", "up/tpl"), ("plugins", "via"), ("up/../data", "up")] {
        let output = project(&(grant("a", read, false) + &grant("b", write, true))).jobq(&["check", "--settings-only"]);
        assert_eq!(output.code, 0, "{output:?}");
    }
}

#[test]
fn a_reload_is_checked_against_what_the_daemon_still_uses() {
    let database = "[queue]\ndatabase = 'state/jobq.db'\n";
    let project = project(&(grant("a", "up", true) + database));
    let mut daemon = project.daemon_without_auto_reload();
    for (settings, expected) in [
        (grant("a", "plugins", true) + database, "replace the plugins"),
        // These settings move the database, but the daemon keeps using the old one until it restarts.
        (grant("a", "state", false), "read the database `state/jobq.db`"),
        // A running attempt could still write to `up`.
        (grant("b", "up/tpl", false) + database, "could replace with a symbolic link"),
    ] {
        fs::write(project.path("jobq.toml"), settings).unwrap();
        daemon.signal("HUP");
        let line = daemon.await_line(expected);
        assert!(line.contains("keeps its previous settings") || line.contains("is out of service"), "{line}");
    }
    fs::write(project.path("jobq.toml"), grant("a", "data", true) + database).unwrap();
    assert_eq!(project.reload().code, 0);
}
