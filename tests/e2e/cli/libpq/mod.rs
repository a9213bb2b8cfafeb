//! jobq connects wherever `psql` does. Each case is tried with both, against a real server.

mod effects;
mod messages;
#[cfg(target_os = "linux")]
mod sockets;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use jobq_harness::postgres::{self, Server, encode};
use jobq_harness::skip;

use crate::project::{CommandOutput, TestProject};

/// The recipes from "Creating Certificates" in the PostgreSQL manual. OpenSSL before 3.2 writes an X.509 version 1
/// certificate if it has no extensions.
const CERTIFICATES: &str = "set -e
new() { name=$1 subject=$2; shift 2; openssl req -new -nodes -newkey rsa:2048 -keyout $name.key -subj /CN=$subject \"$@\"; }
sign() { name=$1; shift; new $name $subject -out csr; openssl x509 -req -in csr -CA ca.crt -CAkey ca.key -CAcreateserial -out $name.crt \"$@\"; }
new ca root -x509 -out ca.crt
new self localhost -x509 -out self.crt
echo subjectAltName=DNS:localhost >names
subject=localhost; sign v3 -extfile names; sign v1
subject=jobq; sign client
chmod 600 *.key; mkdir 'a b'; cp ca.crt 'a b'";

fn project(url: &str) -> TestProject {
    let project = TestProject::at(None, &format!("[queue]\ndatabase = {url:?}\n[jobs.mail]\nhandler = 'external'"));
    project.enqueue("mail", "{}", &[]);
    project
}

/// Returns whether `psql` and `jobq list` each connect, and what jobq printed.
fn connect(project: &TestProject, url: &str, variables: &[(&str, &str)]) -> ((bool, bool), String) {
    let run = |mut command: Command| {
        let output = command.env("HOME", project.path("")).envs(variables.iter().copied()).output().unwrap();
        CommandOutput::from(output)
    };
    let mut psql = project.prepare(postgres::psql());
    let mut jobq = project.command(&["list"]);
    psql.args([url, "--no-password", "-c", "SELECT 1"]);
    jobq.env("JOBQ_QUEUE__DATABASE", url);
    let psql = run(psql);
    let jobq = run(jobq);
    ((psql.code == 0, jobq.stdout.contains("mail")), format!("{url} {variables:?}: {}{}", psql.stderr, jobq.stderr))
}

fn assert_both(project: &TestProject, connects: bool, url: &str, variables: &[(&str, &str)]) {
    let (outcomes, said) = connect(project, url, variables);
    assert_eq!(outcomes, (connects, connects), "{said}");
}

/// Starts a server with the certificate `name`, the `pg_hba.conf` `method` for TCP, and further `settings`. Returns the
/// server, a project and the port.
fn tls_server(name: &str, method: &str, settings: &str) -> (Server, TestProject, u16) {
    if Command::new("openssl").arg("version").output().is_err() {
        skip("openssl is not installed");
    }
    let server = Server::start();
    let project = project(server.url());
    let made = project.prepare(Command::new("sh")).args(["-c", CERTIFICATES]).output().unwrap();
    assert!(made.status.success(), "{made:?}");
    let password = postgres::psql().args([server.url(), "-c", "ALTER ROLE jobq PASSWORD 'se:cret'"]).output();
    assert!(password.unwrap().status.success());
    let read = |file: &str| fs::read_to_string(project.path(file)).unwrap();
    fs::write(server.data_file("pg_hba.conf"), format!("local all all trust\nhostssl all all all {method}\n")).unwrap();
    fs::write(server.data_file("ca.crt"), read("ca.crt")).unwrap();
    fs::write(server.data_file("postgresql.auto.conf"), format!("ssl_ca_file = 'ca.crt'\n{settings}")).unwrap();
    let port = server.listen_with(&read(&format!("{name}.crt")), &read(&format!("{name}.key")));
    (server, project, port)
}

#[slow_test]
fn client_certificates_and_the_modes_that_verify() {
    let (_server, project, port) = tls_server("v3", "cert", "");
    let url = |host: &str, options: &str| format!("postgres://jobq@{host}:{port}/postgres?{options}");
    let client = [("PGSSLCERT", "client.crt"), ("PGSSLKEY", "client.key")];
    let full = format!("sslmode=verify-full&sslrootcert={}", encode("a b/ca.crt"));
    assert_both(&project, false, &url("localhost", &full), &[]);
    assert_both(&project, true, &url("localhost", &format!("{full}&sslcert=client.crt&sslkey=client.key")), &[]);
    assert_both(&project, false, &url("127.0.0.1", &full), &client);
    assert_both(&project, true, &url("127.0.0.1", "sslmode=verify-ca&sslrootcert=ca.crt"), &client);
    assert_both(&project, false, &url("127.0.0.1", "sslmode=verify-ca&sslrootcert=self.crt"), &client);
    // Only jobq's result is checked, because `psql` supports `sslrootcert=system` only from version 16.
    for (trusted, connects) in [("ca.crt", true), ("self.crt", false)] {
        let variables = [client[0], client[1], ("SSL_CERT_FILE", trusted)];
        let ((_, jobq), said) = connect(&project, &url("localhost", "sslrootcert=system"), &variables);
        assert_eq!(jobq, connects, "{said}");
    }
    fs::create_dir(project.path(".postgresql")).unwrap();
    for (from, to) in [("ca.crt", "root.crt"), ("client.crt", "postgresql.crt"), ("client.key", "postgresql.key")] {
        fs::copy(project.path(from), project.path(".postgresql").join(to)).unwrap();
    }
    assert_both(&project, true, &url("localhost", "sslmode=verify-full"), &[]);
}

#[slow_test]
fn old_and_self_signed_server_certificates() {
    for (name, settings, options) in [
        ("v1", "", "sslmode=require"),
        ("v1", "ssl_max_protocol_version = 'TLSv1.2'", "sslmode=require"),
        ("self", "", "sslmode=verify-ca&sslrootcert=self.crt"),
    ] {
        let (_server, project, port) = tls_server(name, "scram-sha-256", settings);
        let url = format!("postgres://jobq:se%3Acret@localhost:{port}/postgres?channel_binding=require&{options}");
        assert_both(&project, true, &url, &[]);
    }
}

#[test]
fn variables_and_the_password_file() {
    let (_server, project, port) = tls_server("v3", "scram-sha-256", "");
    let port = port.to_string();
    let variables = [("PGHOST", "localhost"), ("PGPORT", &port), ("PGUSER", "jobq"), ("PGDATABASE", "postgres")];
    fs::write(project.path(".pgpass"), format!("other:*:*:*:wrong\nlocalhost:{port}:*:jobq:se\\:cret\n")).unwrap();
    for (mode, connects) in [(0o644, false), (0o600, true)] {
        fs::set_permissions(project.path(".pgpass"), fs::Permissions::from_mode(mode)).unwrap();
        assert_both(&project, connects, "postgres://", &variables);
    }
    let (outcomes, said) = connect(&project, "postgres://?sslpassword=secret", &variables);
    assert!(outcomes == (true, false) && said.contains("the connection setting sslpassword"), "{said}");

    fs::write(project.path(".pgpass"), "\n".repeat((1 << 20) + 1)).unwrap();
    let (outcomes, said) = connect(&project, "postgres://", &variables);
    assert!(outcomes == (false, false) && said.contains("is ignored: it is larger than 1 MiB"), "{said}");
}

#[test]
fn a_hot_standby_can_be_read() {
    let server = Server::start();
    let project = project(server.url());
    server.command("standby");
    assert_both(&project, true, server.url(), &[]);
    assert!(project.jobq(&["status"]).stdout.contains("pending: 1"));
    let refused = project.jobq(&["enqueue", "mail", "{}"]);
    assert!(refused.code != 0 && refused.stderr.contains("read-only standby"), "{refused:?}");
}
