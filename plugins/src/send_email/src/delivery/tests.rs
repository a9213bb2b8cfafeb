//! Deliveries that take several transactions and attempts.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::io;

use jobq_guest::Error;
use jobq_guest::testing::Fake;

use super::*;

/// A mail server. Its reply to `RCPT` depends on the address and on how many the transaction has named before.
struct Server<'a> {
    rcpt: &'a dyn Fn(&str, usize) -> Option<&'static str>,
    /// The number of messages after which it stops accepting them.
    capacity: Cell<usize>,
    /// The recipients of each message that it has accepted, without their domain.
    messages: RefCell<Vec<String>>,
}

struct Connection<'a> {
    server: &'a Server<'a>,
    named: usize,
    accepted: Vec<String>,
    replies: VecDeque<u8>,
}

impl Read for Connection<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.replies.read(buffer)
    }
}

/// The client writes each command, and the whole of a short message, at once.
impl crate::connection::Transport for Connection<'_> {
    fn start_tls(&mut self, _: &str) -> Result<(), String> {
        Err("no TLS".to_owned())
    }
}

impl Write for Connection<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let text = str::from_utf8(bytes).unwrap();
        let mut reply = if text == "DATA\r\n" { "354 go on" } else { "250 fine" };
        if let Some((name, _)) = text.strip_prefix("RCPT TO:<").and_then(|rest| rest.split_once('@')) {
            match (self.server.rcpt)(name, self.named) {
                Some(refusal) => reply = refusal,
                None => self.accepted.push(name.into()),
            }
            self.named += 1;
        } else if text.ends_with("\r\n.\r\n") {
            let mut messages = self.server.messages.borrow_mut();
            if messages.len() < self.server.capacity.get() {
                messages.push(self.accepted.join(" "));
            } else {
                reply = "451 4.3.0 later";
            }
        }
        self.replies.extend(format!("{reply}\r\n").bytes());
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl<'a> Server<'a> {
    fn new(rcpt: &'a dyn Fn(&str, usize) -> Option<&'static str>) -> Self {
        Self { rcpt, capacity: Cell::new(usize::MAX), messages: RefCell::default() }
    }

    /// Runs an attempt. Returns the number of accepted recipients, and the refused ones.
    fn attempt(&'a self, job: &Fake, to: &str, cc: &str) -> Result<String> {
        let names = to.split_whitespace().chain(cc.split_whitespace());
        let addresses: Vec<String> = names.map(|name| format!("{name}@example.org")).collect();
        let recipients = addresses.iter().map(String::as_str).collect();
        let mail = Mail { from: "shop@example.com", recipients, text: b"T\r\n", primary: to.split(' ').count() };
        let open = || {
            let replies = VecDeque::from(*b"220 hello\r\n");
            let server = crate::smtp::Server { host: "mx.example", login: None, is_plaintext: true };
            Session::open(Connection { server: self, named: 0, accepted: Vec::new(), replies }, &server, mail.from)
        };
        let handler = |(): (), ctx: &Context| deliver(&mail, open, ctx).map(|done| (done.recipients, done.refused));
        job.run(handler, "null")
    }

    fn messages(&self) -> Vec<String> {
        self.messages.borrow().clone()
    }
}

fn is_backing_off(attempt: &Result<String>) -> bool {
    matches!(attempt, Err(Error::Snooze(_)))
}

fn two_at_a_time(_: &str, named: usize) -> Option<&'static str> {
    (named >= 2).then_some("452 4.5.3 too many recipients")
}

#[test]
fn recipients_beyond_the_servers_limit_get_further_transactions() {
    for too_many in ["452 4.5.3 too many", "452 too many", "552 too many", "451 4.5.3 too many", "550 5.5.3 too many"] {
        let rcpt = |_: &str, named| (named >= 2).then_some(too_many);
        let server = Server::new(&rcpt);
        assert_eq!(server.attempt(&Fake::new(), "a b c", "d e"), Ok("[5,[]]".into()), "{too_many}");
        assert_eq!(server.messages(), ["a b", "c d", "e"], "{too_many}");
    }
}

#[test]
fn a_retry_leaves_out_the_recipients_of_earlier_transactions() {
    let server = Server::new(&two_at_a_time);
    let job = Fake::new();
    server.capacity.set(1);
    assert!(is_backing_off(&server.attempt(&job, "a b c", "d e")));
    server.capacity.set(3);
    assert_eq!(server.attempt(&job, "a b c", "d e"), Ok("[5,[]]".into()));
    assert_eq!(server.messages(), ["a b", "c d", "e"]);
}

#[test]
fn a_crash_after_a_transaction_repeats_nothing() {
    for step in ["transaction:1", "transaction:2"] {
        let server = Server::new(&two_at_a_time);
        let job = Fake::new().crash_after(step);
        assert!(server.attempt(&job, "a b c", "").is_err());
        assert_eq!(server.attempt(&job, "a b c", ""), Ok("[3,[]]".into()));
        assert_eq!(server.messages(), ["a b", "c"]);
    }
}

#[test]
fn an_address_that_is_named_twice_gets_one_copy() {
    let server = Server::new(&two_at_a_time);
    assert_eq!(server.attempt(&Fake::new(), "a b c", "a"), Ok("[3,[]]".into()));
    assert_eq!(server.messages(), ["a b", "c"]);
    assert_eq!(key("a@Example.ORG"), key("a@example.org"));
}

#[test]
fn a_full_mailbox_is_not_taken_for_a_limit() {
    let rcpt = |name: &str, _| (name == "full").then_some("552 mailbox full");
    for (to, messages) in [("a full b", &["a", "b"][..]), ("a full", &["a"]), ("full a", &["a"])] {
        let server = Server::new(&rcpt);
        let expected = format!(r#"[{},["full@example.org"]]"#, messages.len());
        assert_eq!(server.attempt(&Fake::new(), to, ""), Ok(expected));
        assert_eq!(server.messages(), messages);
    }
}

#[test]
fn refused_recipients_may_fill_a_transaction() {
    let rcpt = |name: &str, named| two_at_a_time(name, named).or(name.starts_with('x').then_some("550 5.1.1 unknown"));
    let server = Server::new(&rcpt);
    let delivered = server.attempt(&Fake::new(), "x1 x2 a", "b");
    assert_eq!(delivered, Ok(r#"[2,["x1@example.org","x2@example.org"]]"#.into()));
    assert_eq!(server.messages(), ["a b"]);

    for to in ["x1 x2", "x1 x2 x3"] {
        let server = Server::new(&rcpt);
        assert!(matches!(server.attempt(&Fake::new(), to, "copy"), Err(Error::StepFailed(_))), "{to}");
        assert!(server.messages().is_empty(), "a copy was sent without the original");
    }
}

#[test]
fn a_job_does_not_complete_while_the_server_will_not_relay_for_someone() {
    let is_logged_in = Cell::new(false);
    let rcpt = |name: &str, _| (name == "far" && !is_logged_in.get()).then_some("554 5.7.1 Relay access denied");
    let server = Server::new(&rcpt);
    let job = Fake::new();
    assert!(is_backing_off(&server.attempt(&job, "a far b", "")));
    assert_eq!(server.messages(), ["a b"]);
    is_logged_in.set(true);
    assert_eq!(server.attempt(&job, "a far b", ""), Ok("[3,[]]".into()));
    assert_eq!(server.messages(), ["a b", "far"]);
}

#[test]
fn editing_the_recipients_repeats_nothing() {
    let rcpt = |name: &str, _| (name == "blocked").then_some("550 5.7.1 denied");
    for (edited, messages) in [("a", &["a"][..]), ("new a", &["a", "new"]), ("new", &["a", "new"])] {
        let server = Server::new(&rcpt);
        let job = Fake::new();
        assert!(is_backing_off(&server.attempt(&job, "blocked a", "")));
        assert!(server.attempt(&job, edited, "").is_ok(), "{edited}");
        assert_eq!(server.messages(), messages);
        assert!(job.steps().iter().all(|(_, value)| !value.contains('@')), "{:?}", job.steps());
    }
}

#[test]
fn a_failure_with_one_recipient_is_a_failed_attempt() {
    let server = Server::new(&|_, _| Some("452 4.3.1 no room"));
    let message = "the mail server rejected a@example.org: 452 4.3.1 no room";
    assert_eq!(server.attempt(&Fake::new(), "a", ""), Err(Error::Retry(message.into())));
}
