//! The stock `send_email` plugin across attempts. `tests/suites/mail` tests it against a real server.

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};

use serde_json::json;

use crate::project::TestProject;

/// Serves one connection, which may name two recipients, and answers its message with `verdict`. Returns the accepted
/// recipients and the connection, which stays open and never answers `QUIT`.
fn transaction(listener: &TcpListener, verdict: &str) -> (Vec<String>, TcpStream) {
    let (mut stream, _) = listener.accept().unwrap();
    stream.write_all(b"220 hello\r\n").unwrap();
    let mut lines = BufReader::new(stream.try_clone().unwrap()).lines().map(Result::unwrap);
    let mut recipients = Vec::new();
    for line in lines.by_ref().take_while(|line| line != "DATA") {
        let recipient = line.strip_prefix("RCPT TO:");
        if recipient.is_some() && recipients.len() == 2 {
            stream.write_all(b"552 too many recipients\r\n").unwrap();
        } else {
            recipients.extend(recipient.map(str::to_owned));
            stream.write_all(b"250 fine\r\n").unwrap();
        }
    }
    stream.write_all(b"354 go on\r\n").unwrap();
    assert!(lines.any(|line| line == "."));
    stream.write_all(verdict.as_bytes()).unwrap();
    (recipients, stream)
}

#[test]
fn a_retry_sends_the_message_only_to_those_who_lack_it() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let relay = listener.local_addr().unwrap();
    let project = TestProject::new(&format!(
        "[jobs.send_email]\ntcp = ['{relay}']\nenv = {{ MAIL_RELAY = '{relay}' }}\n\
         secrets = {{ MAIL_FROM = {{ env = 'SENDER' }} }}\nbackoff = {{ base = '200ms', max = '200ms' }}\n"
    ));
    project.plugin_bytes("send_email", &std::fs::read(jobq_harness::plugins().join("send_email.wasm")).unwrap());
    let daemon = project.daemon_with(&[("SENDER", "shop@mail.test")]);
    let mail = json!({"to": ["shop@mail.test", "a@mail.test"], "bcc": "b@mail.test", "subject": "S", "text": "T"});
    let id = project.enqueue("send_email", &mail.to_string(), &[]);

    let served = ["250 queued\r\n", "451 later\r\n", "250-queued\r\n"].map(|verdict| transaction(&listener, verdict));
    let recipients = served.each_ref().map(|(recipients, _)| recipients.join(" "));
    assert_eq!(recipients, ["<shop@mail.test> <a@mail.test>", "<b@mail.test>", "<b@mail.test>"]);
    let job = project.await_status(&id, "completed");
    assert!(job["result"].as_str().unwrap().starts_with(r#"{"recipients":3,"refused":[]"#), "{job}");
    daemon.stop();
}
