//! A connection string never has its password printed, never becomes a file, and never loses its TLS settings.

use std::fs;
use std::io::{Read, Write};
use std::path::Path;
use std::process::Command;

use jobq::config::{Environment, check, keys};

use crate::project::{CommandOutput, TestProject};

/// Connection strings that contain a password. They use port 1, where nothing listens, so that connecting fails.
const SPELLINGS: [&str; 20] = [
    "postgres://u:hunter2?hunter2@127.0.0.1:1/db",
    "postgres://u:hunter2@hunter2@127.0.0.1:1/db",
    "postgres://127.0.0.1:1/db?password=hunter2@hunter2",
    "postgres://u:hunter2",
    "postgres://u%3Ahunter2%40127.0.0.1:1/db",
    "postgres://127.0.0.1:1/db%3Fpassword%3Dhunter2",
    "postgres%3A%2F%2Fu%3Ahunter2%40127.0.0.1%3A1%2Fdb",
    "postgresql+psycopg://u:hunter2@127.0.0.1:1/db",
    "postgis://u:hunter2",
    "sqlite://u:hunter2@/app.db",
    "file:app.db?password=hunter2",
    " POSTGRES://u:hunter2@127.0.0.1:1/db",
    "postgres:u:hunter2@127.0.0.1:1",
    "jdbc:postgresql://127.0.0.1:1/db?password=hunter2",
    "mysql://u:hunter2@127.0.0.1:1/db",
    "http://u:hunter2@127.0.0.1:1",
    "u:hunter2@127.0.0.1:1",
    "host=127.0.0.1 port=1 password=hunter2",
    "host=/run/db password = 'a hunter2'",
    "Server=127.0.0.1;Port=1;Pwd=hunter2",
];

fn fails_without_the_password(command: &mut Command) -> String {
    let output = CommandOutput::from(command.output().unwrap());
    assert!(output.code != 0 && !format!("{output:?}").contains("hunter2"), "{command:?}: {output:?}");
    output.stderr
}

#[gate_test]
fn commands_neither_print_a_connection_string_nor_create_a_file_for_it() {
    let project = TestProject::new("");
    let files = || fs::read_dir(project.path("")).unwrap().count();
    let before = files();
    let enqueue = || project.command(&["enqueue", "echo", "1", "--force"]);
    for text in SPELLINGS {
        fails_without_the_password(enqueue().env("JOBQ_QUEUE__DATABASE", text).env("JOBQ_LOG", "trace"));
        for args in [
            &["move", "--to"][..],
            &["move", "--to", "postgres://127.0.0.1:1", "--from"],
            &["move"],
            &["list", "--config"],
        ] {
            fails_without_the_password(project.command(args).arg(text));
        }
    }
    for text in ["host=127.0.0.1 port=1 dbname=app", "sqlite:///data/jobq.db"] {
        fails_without_the_password(enqueue().env("JOBQ_QUEUE__DATABASE", text));
    }
    fails_without_the_password(enqueue().env("JOBQ_QUEUE__DATABASE__PASSWORD", "hunter2"));
    assert_eq!(files(), before);
    assert!(enqueue().env("JOBQ_QUEUE__DATABASE", "./a=b.db").output().unwrap().status.success());
}

#[slow_test]
fn no_problem_in_the_settings_quotes_a_password() {
    let mut forms = Vec::from(
        [
            "queue.databse = \"URL\"",
            "queue.database = \"URL\n",
            "queue.database = URL",
            "queue = { table = 1, database = \"URL\" }",
            "queue.\"password\" = \"hunter2\"",
            "password: \"hunter2\"",
        ]
        .map(String::from),
    );
    forms.extend(keys().iter().flat_map(|key| [format!("{key} = \"URL\""), format!("{key} = [\"URL\"]")]));
    let mut leaks = Vec::new();
    for form in forms {
        let problems = |text| {
            let error = check(&form.replace("URL", text), "jobq.toml", Path::new(""), &Environment::default()).err()?;
            Some(format!("{error} {error:?}"))
        };
        leaks.extend(SPELLINGS.into_iter().filter_map(problems).find(|text| text.contains("hunter2")));
    }
    assert!(leaks.is_empty(), "{leaks:#?}");
}

#[test]
fn the_log_omits_the_password_of_a_collector() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let endpoint = ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://u:hunter2@127.0.0.1:1");
    let mut daemon = project.daemon_with(&[endpoint, ("OTEL_BSP_SCHEDULE_DELAY", "10")]);
    project.enqueue("echo", "1", &[]);
    daemon.await_line("cannot export spans");
    assert!(!daemon.log().contains("hunter2"), "{}", daemon.log());
}

#[test]
fn a_demand_for_tls_in_the_environment_is_not_ignored() {
    let project = TestProject::new("");
    let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("postgres://jobq@{}/app", server.local_addr().unwrap());
    // Declines the request for TLS, as PostgreSQL does with `ssl = off`.
    std::thread::spawn(move || {
        for mut client in server.incoming().flatten() {
            let _ = client.read_exact(&mut [0; 8]).and_then(|()| client.write_all(b"N"));
        }
    });
    for (name, value, expected) in [("PGSSLMODE", "verify-full", "TLS"), ("PGSSLCRL", "revoked.pem", "PGSSLCRL")] {
        let mut command = project.command(&["list"]);
        let error = fails_without_the_password(command.env("JOBQ_QUEUE__DATABASE", &url).env(name, value));
        assert!(error.contains(expected), "{error}");
    }
}
