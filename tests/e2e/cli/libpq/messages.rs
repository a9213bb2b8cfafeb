//! A refusal isn't reported as an unreachable server, nor a routine close as an outage.

use jobq_harness::{eventually, postgres};

use crate::project::{CommandOutput, Server, TestProject};

#[gate_test]
fn a_refusal_by_the_pooler_is_reported_as_one() {
    let server = postgres::Server::start();
    let url = server.pool_with("scram-sha-256");
    let project = TestProject::at(None, "");
    let migrate = |url: &str, password: &str| {
        let mut command = project.command(&["migrate"]);
        command.env("JOBQ_QUEUE__DATABASE", url).env("PGPASSWORD", password).env("HOME", project.path(""));
        CommandOutput::from(command.output().unwrap())
    };
    for (url, password, expected) in [
        (url.clone(), "wrong", "check the user, and the password"),
        (url.clone(), "", "the server asks for a password"),
        (url.replace(":6432/postgres", ":6432/missing"), "secret", "does not exist"),
        (format!("{url}?options=-cunknown%3D1"), "secret", "unsupported startup parameter"),
    ] {
        let refused = migrate(&url, password);
        assert!(refused.stderr.contains(expected) && !refused.stderr.contains("cannot be reached"), "{refused:?}");
    }
    assert_eq!(migrate(&url, "secret").code, 0);
}

#[gate_test]
fn a_session_that_the_server_closes_for_being_idle_is_replaced_in_silence() {
    let server = postgres::Server::start();
    let project = TestProject::at(Some(Server { url: server.url().to_owned(), schema: "idle".to_owned() }), "");
    project.plugin("echo", "echo");
    let daemon = project.daemon_with(&[("PGOPTIONS", "-c idle_session_timeout=3s")]);
    project.await_plugin("echo", "serving");
    // The writer and the two readers have three sessions, so a fourth has replaced one of them.
    eventually("idle sessions to be closed", || server.log().matches("idle-session timeout").nth(3).map(drop));
    project.await_status(&project.enqueue("echo", "1", &[]), "completed");
    assert!(!daemon.log().contains("PostgreSQL"), "{}", daemon.log());
    daemon.stop();
}

#[test]
fn a_password_is_sent_in_cleartext_only_with_sslmode_disable() {
    use std::io::{Read, Write};

    // This server declines TLS, asks for the password in cleartext, and passes on what it then receives.
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let (sender, received) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        for mut socket in listener.incoming().map(Result::unwrap) {
            let mut message = [0; 1000];
            if socket.read(&mut message).unwrap() == 8 {
                socket.write_all(b"N").unwrap();
                _ = socket.read(&mut message).unwrap();
            }
            socket.write_all(b"R\0\0\0\x08\0\0\0\x03").unwrap();
            let len = socket.read(&mut message).unwrap();
            _ = sender.send(String::from_utf8_lossy(&message[..len]).into_owned());
        }
    });
    let project = TestProject::at(None, "");
    for (option, connections, is_sent) in [("", 1, false), ("?sslmode=allow", 2, false), ("?sslmode=disable", 1, true)]
    {
        let mut command = project.command(&["migrate"]);
        command.env("JOBQ_QUEUE__DATABASE", format!("postgres://shop:hunter2@{address}/shop{option}"));
        let output = CommandOutput::from(command.output().unwrap());
        assert_eq!(received.iter().take(connections).any(|answer| answer.contains("hunter2")), is_sent, "{option}");
        assert_eq!(output.stderr.contains("sslmode=disable` to the URL"), !is_sent, "{output:?}");
    }
}
