//! Hooks against a real receiver, with one or two daemons on the queue.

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

/// The bodies of the requests that a receiver has had.
type Messages = Arc<Mutex<Vec<Value>>>;

/// Starts a receiver that answers its first request with `first_status`, and the others with 200. Returns its origin.
fn start_receiver(first_status: &'static str) -> (String, Messages) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let origin = format!("http://{}", listener.local_addr().unwrap());
    let messages = Messages::default();
    std::thread::spawn({
        let messages = messages.clone();
        move || {
            for stream in listener.incoming() {
                let is_first = messages.lock().unwrap().is_empty();
                let message = receive(stream.unwrap(), if is_first { first_status } else { "200 OK" });
                messages.lock().unwrap().push(message);
            }
        }
    });
    (origin, messages)
}

/// Returns a project whose hook `oncall` posts to `origin`. `settings` continues the hook's table.
fn project_with_hook(origin: &str, settings: &str) -> TestProject {
    let project = TestProject::new(&format!(
        "[jobs.webhook]\nhttp = [\"{origin}\"]\n[hooks.oncall]\nurl = \"{origin}/jobq\"\n{settings}"
    ));
    let shipped = jobq_harness::plugins();
    project.plugin_bytes("webhook", &std::fs::read(shipped.join("webhook.wasm")).unwrap());
    project.plugin("answers", "answers");
    project
}

/// A hook reports only the deaths after a daemon has first stored it.
fn await_hook(project: &TestProject) {
    eventually("the hook to be known", || (project.count("SELECT count(*) FROM jobs__hooks") == 1).then_some(()));
}

#[test]
fn a_death_is_posted_to_the_hook() {
    let (origin, messages) = start_receiver("200 OK");
    let project = project_with_hook(&origin, "on = [\"dead\"]\n");
    let daemon = project.daemon();
    await_hook(&project);
    let id = project.enqueue("answers", r#"{"do": "fatal", "message": "no such account"}"#, &[]);

    let message = eventually("the message", || messages.lock().unwrap().first().cloned());
    assert_eq!(message["hook"], "oncall");
    assert_eq!(message["text"], format!("job {id} of type answers is dead: no such account"));
    assert_eq!(message["dead"]["count"], 1);
    assert_eq!(message["dead"]["last"][0]["id"], id);
    daemon.stop();
}

#[slow_test]
fn many_deaths_are_reported_once_in_few_messages_and_a_late_queue_too() {
    // The job that delivers the rejected message dies, which must not trigger another message.
    let (origin, messages) = start_receiver("404 Not Found");
    let project = project_with_hook(&origin, "every = \"2s\"\nlate_after = \"1s\"\ntypes = [\"answers\", \"echo\"]\n");
    project.plugin("echo", "echo");
    let daemons = [project.daemon(), project.daemon()];
    await_hook(&project);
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
