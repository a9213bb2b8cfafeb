//! The stock `send_email` plugin sends its password only through TLS, unless its settings say otherwise.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::Arc;
use std::thread;

use rcgen::generate_simple_self_signed;
use serde_json::{Value, json};
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::PrivatePkcs8KeyDer;
use tokio_rustls::rustls::{ServerConfig, ServerConnection, StreamOwned};

use crate::project::{CommandOutput, TestProject};

#[derive(Clone, Copy)]
enum Tls {
    None,
    Offered,
    FromTheStart,
}

/// Answers commands until the client leaves or asks for TLS, and returns their first words.
fn converse(stream: impl Read + Write, greets: bool, offer: &str) -> String {
    let mut stream = BufReader::new(stream);
    let mut reply = if greets { "220 hello\r\n".to_owned() } else { String::new() };
    let mut commands = Vec::new();
    let mut line = String::new();
    while stream.get_mut().write_all(reply.as_bytes()).is_ok() && !line.starts_with("STARTTLS") {
        let is_message = line == "DATA\r\n";
        line.clear();
        while stream.read_line(&mut line).unwrap_or(0) > 0 && is_message && !line.ends_with("\r\n.\r\n") {}
        let Some(command) = line.split_whitespace().next() else { break };
        reply = match command {
            "EHLO" => format!("250-hello\r\n{offer}250 AUTH PLAIN\r\n"),
            "STARTTLS" => "220 go on\r\n".to_owned(),
            "DATA" => "354 go on\r\n".to_owned(),
            _ => "250 fine\r\n".to_owned(),
        };
        commands.push(command.to_owned());
    }
    commands.retain(|command| ["EHLO", "STARTTLS", "AUTH", "DATA"].contains(&command.as_str()));
    commands.join(" ")
}

/// Sends one message. Returns the attempt, and the commands that the server got in plaintext and through TLS.
#[expect(deprecated, reason = "ring lacks post-quantum key exchange; see docs/reference/security.md")]
fn send(tls: Tls, is_trusted: bool, env: &str) -> (Value, [String; 2]) {
    let own = generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let other = generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(
            vec![own.cert.der().clone()],
            PrivatePkcs8KeyDer::from(own.signing_key.serialize_der()).into(),
        )
        .unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let relay = listener.local_addr().unwrap();
    let server = thread::spawn(move || {
        let (socket, _) = listener.accept().unwrap();
        let plain = match tls {
            Tls::None => converse(&socket, true, ""),
            Tls::Offered => converse(&socket, true, "250-STARTTLS\r\n"),
            Tls::FromTheStart => String::new(),
        };
        if !plain.is_empty() && !plain.ends_with("STARTTLS") {
            return [plain, String::new()];
        }
        let encrypted = StreamOwned::new(ServerConnection::new(Arc::new(config)).unwrap(), socket);
        let secure = converse(encrypted, plain.is_empty(), "");
        [plain, secure]
    });

    let suffix = if matches!(tls, Tls::FromTheStart) { "/tls" } else { "" };
    let project = TestProject::new(&format!(
        "[jobs.send_email]\ntcp = ['{relay}{suffix}']\nsecrets = {{ MAIL_PASSWORD = {{ env = 'PASSWORD' }} }}\n\
         env = {{ MAIL_RELAY = '{relay}', MAIL_FROM = 'shop@mail.test', MAIL_USER = 'shop'{env} }}\n"
    ));
    project.plugin_bytes("send_email", &std::fs::read(jobq_harness::plugins().join("send_email.wasm")).unwrap());
    std::fs::write(project.path("roots.pem"), if is_trusted { own.cert.pem() } else { other.cert.pem() }).unwrap();
    let mail = json!({ "to": "a@mail.test", "subject": "S", "text": "T" }).to_string();
    let mut command = project.command(&["plugin", "run", "plugins/send_email.wasm", &mail, "--live", "-o", "json"]);
    command.env("PASSWORD", "hunter2hunter2").env("SSL_CERT_FILE", project.path("roots.pem"));
    let output = CommandOutput::from(command.output().unwrap());
    let attempt = serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    (attempt, server.join().unwrap())
}

#[gate_test]
fn the_password_is_sent_through_tls_or_where_plaintext_is_asked_for() {
    for (tls, env, expected) in [
        (Tls::Offered, "", ["EHLO STARTTLS", "EHLO AUTH DATA"]),
        (Tls::FromTheStart, "", ["", "EHLO AUTH DATA"]),
        (Tls::None, ", MAIL_TLS = 'off'", ["EHLO AUTH DATA", ""]),
    ] {
        let (attempt, commands) = send(tls, true, env);
        assert_eq!(attempt["outcome"], "completed", "{attempt}");
        assert_eq!(commands, expected);
    }
}

#[gate_test]
fn a_server_without_tls_that_can_be_trusted_gets_no_password() {
    for (tls, reason) in [(Tls::None, "offers no STARTTLS"), (Tls::Offered, "STARTTLS failed")] {
        let (attempt, commands) = send(tls, false, "");
        let error = attempt["error"].as_str().unwrap_or_else(|| panic!("{attempt}"));
        assert!(error.contains(reason) && error.contains("MAIL_TLS"), "{error}");
        assert!(!commands.concat().contains("AUTH"), "{commands:?}");
    }
}
