//! Hooks against a real receiver, with two daemons on the queue.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use jobq_harness::eventually;
use serde_json::Value;

use crate::project::TestProject;

/// The body of a request, which is answered with this status.
fn receive(mut stream: TcpStream, status: &str) -> Value {
    let mut reader = BufReader::new(&stream);
    let mut length = 0;
    loop {
        let mut line = String::new();
        reader.read_line(&mut line).unwrap();
        let line = line.to_ascii_lowercase();
        if line.trim().is_empty() {
            break;
        }
        length = line.strip_prefix("content-length:").map_or(length, |value| value.trim().parse().unwrap());
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body).unwrap();
    write!(stream, "HTTP/1.1 {status}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n").unwrap();
    serde_json::from_slice(&body).unwrap()
}

#[slow_test]
fn many_deaths_are_reported_once_in_few_messages_and_a_late_queue_too() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let origin = format!("http://{}", listener.local_addr().unwrap());
    let messages: Arc<Mutex<Vec<Value>>> = Arc::default();
    std::thread::spawn({
        let messages = messages.clone();
        move || {
            for stream in listener.incoming() {
                let is_first = messages.lock().unwrap().is_empty();
                // Reject the first message. The job that delivers it dies, which must not trigger another message.
                let message = receive(stream.unwrap(), if is_first { "404 Not Found" } else { "200 OK" });
                messages.lock().unwrap().push(message);
            }
        }
    });
    let project = TestProject::new(&format!(
        "[jobs.webhook]\nhttp = [\"{origin}\"]\n\
         [hooks.oncall]\nurl = \"{origin}/jobq\"\nevery = \"2s\"\nlate_after = \"1s\"\ntypes = [\"answers\", \"echo\"]\n"
    ));
    let shipped = jobq_harness::plugins();
    project.plugin_bytes("webhook", &std::fs::read(shipped.join("webhook.wasm")).unwrap());
    project.plugin("answers", "answers").plugin("echo", "echo");
    let daemons = [project.daemon(), project.daemon()];
    eventually("the hook to be known", || (project.count("SELECT count(*) FROM jobs__hooks") == 1).then_some(()));
    project.jobq(&["pause", "echo"]);
    project.enqueue("echo", "1", &[]);
    project.enqueue_copies("answers", r#"{"do": "fatal", "message": "no"}"#, 500);

    let reported = || {
        let messages = messages.lock().unwrap();
        messages.iter().map(|message| message["dead"]["count"].as_u64().unwrap()).sum::<u64>()
    };
    eventually("every death to be told", || (reported() >= 500).then_some(()));
    let is_late = |message: &Value| message["late"]["type"] == "echo";
    eventually("the wait to be told", || messages.lock().unwrap().iter().any(is_late).then_some(()));
    eventually("the message that nobody took to be dead", || {
        (project.count("SELECT count(*) FROM jobs WHERE type = 'webhook' AND status = 'dead'") == 1).then_some(())
    });
    assert_eq!(reported(), 500);
    let messages = messages.lock().unwrap();
    assert_eq!(messages.iter().filter(|message| is_late(message)).count(), 1, "{messages:#?}");
    // On a slow machine, the late job is reported before the first death.
    let first = messages.iter().find(|message| message["dead"]["count"] != 0).unwrap();
    assert_eq!((&first["hook"], &first["dead"]["last"][0]["type"]), (&"oncall".into(), &"answers".into()), "{first}");
    assert!(first["text"].as_str().unwrap().contains("of type answers"), "{first}");
    assert!(first["dead"]["last"].as_array().unwrap().len() <= 20);
    daemons.into_iter().for_each(|daemon| daemon.stop());
}
