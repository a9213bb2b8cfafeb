//! One transaction with a mail server (RFC 5321), over any connection.
//!
//! Transient failures are retried: 4xx replies, a broken connection, and anything that a change of settings can fix. A
//! permanent rejection of all primary recipients or of the message itself is fatal.

use std::io::{self, BufReader, BufWriter, Read, Write};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use jobq_guest::{Result, fatal, log, retry};

use crate::connection::Transport;
use crate::reply::{Reply, broken};

const NO_TLS: &str = "to send without TLS, set MAIL_TLS = \"off\" in the type's `env`";

/// A message with its envelope.
pub(crate) struct Mail<'a> {
    pub(crate) from: &'a str,
    pub(crate) recipients: Vec<&'a str>,
    pub(crate) text: &'a [u8],
    /// The number of leading recipients that the message is for. The others get copies, once one of these is accepted.
    pub(crate) primary: usize,
}

/// The credentials for `AUTH PLAIN`.
pub(crate) struct Login {
    pub(crate) user: String,
    pub(crate) password: String,
}

/// What a session needs to know about its server.
pub(crate) struct Server<'a> {
    /// The name that its certificate must have.
    pub(crate) host: &'a str,
    pub(crate) login: Option<&'a Login>,
    /// Whether the settings ask for a session without TLS.
    pub(crate) is_plaintext: bool,
}

/// The outcome of a transaction. A recipient that is in neither list needs another one.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Sent<'a> {
    pub(crate) accepted: Vec<&'a str>,
    /// The recipients that the server refused permanently.
    pub(crate) refused: Vec<&'a str>,
    /// The server's reply to the message, or `None` if it accepted no recipient.
    pub(crate) reply: Option<String>,
}

/// A connection that is ready for a transaction.
pub(crate) struct Session<C: Read + Write> {
    connection: BufReader<C>,
}

impl<C: Transport> Session<C> {
    /// Greets the server with the domain of the sender `from`, and logs in. A login requires TLS.
    pub(crate) fn open(connection: C, server: &Server<'_>, from: &str) -> Result<Self> {
        let mut session = Self { connection: BufReader::new(connection) };
        Reply::read(&mut session.connection)?.or_retry("a new connection")?;
        let greeting = format!("EHLO {}", from.rsplit_once('@').map_or("localhost", |(_, domain)| domain));
        let mut extensions = session.command(&greeting)?.or_retry("EHLO")?;

        let offers_tls = extensions.text.lines().any(|line| line.trim().eq_ignore_ascii_case("STARTTLS"));
        if !server.is_plaintext && offers_tls {
            session.command("STARTTLS")?.or_retry("STARTTLS")?;
            session.start_tls(server.host).map_err(|reason| retry(format!("STARTTLS failed: {reason}; {NO_TLS}")))?;
            // What the server has said before TLS may be forged.
            extensions = session.command(&greeting)?.or_retry("EHLO")?;
        } else if !server.is_plaintext && server.login.is_some() {
            // This does nothing if a `/tls` grant has encrypted the connection, and otherwise fails.
            session.start_tls(server.host).map_err(|_| {
                retry(format!("the mail server offers no STARTTLS, so it didn't get the password; {NO_TLS}"))
            })?;
        }
        if let Some(login) = server.login {
            session.log_in(login, &extensions)?;
        }
        Ok(session)
    }

    fn start_tls(&mut self, host: &str) -> Result<(), String> {
        // These bytes would pass for the server's first encrypted ones, although anyone could have sent them.
        if !self.connection.buffer().is_empty() {
            return Err("the server sent more than its reply".to_owned());
        }
        self.connection.get_mut().start_tls(host)
    }
}

impl<C: Read + Write> Session<C> {
    /// Sends `mail` to the recipients that the server accepts. Fails unless it accepts or refuses at least one.
    pub(crate) fn send<'a>(mut self, mail: &Mail<'a>) -> Result<Sent<'a>> {
        self.command(&format!("MAIL FROM:<{}>", mail.from))?.or_retry("the sender")?;
        let mut sent = self.recipients(mail)?;
        if !sent.accepted.is_empty() {
            sent.reply = Some(self.data(mail.text)?);
        }
        // The reply isn't awaited. If the attempt timed out here, the next one would send the message again.
        _ = self.write("QUIT\r\n");
        Ok(sent)
    }

    fn log_in(&mut self, login: &Login, extensions: &Reply) -> Result<()> {
        let offers_plain = |line: &str| {
            let mut words = line.split([' ', '=']);
            words.next().is_some_and(|word| word.eq_ignore_ascii_case("AUTH"))
                && words.any(|word| word.eq_ignore_ascii_case("PLAIN"))
        };
        if !extensions.text.lines().any(offers_plain) {
            return Err(retry("the mail server offers no AUTH PLAIN"));
        }
        let token = BASE64_STANDARD.encode(format!("\0{}\0{}", login.user, login.password));
        self.command(&format!("AUTH PLAIN {token}"))?.or_retry("MAIL_USER and MAIL_PASSWORD").map(drop)
    }

    /// Names recipients until the server has enough. A temporary refusal fails before the message is sent.
    fn recipients<'a>(&mut self, mail: &Mail<'a>) -> Result<Sent<'a>> {
        let mut sent = Sent::default();
        let mut refusals = Vec::new();
        // Why the server won't take a recipient from this client. That recipient is left for another transaction.
        let mut denial = None;
        for (index, recipient) in mail.recipients.iter().enumerate() {
            let reply = self.command(&format!("RCPT TO:<{recipient}>"))?;
            if reply.is_positive() {
                sent.accepted.push(recipient);
                continue;
            }
            // The same codes can mean a full mailbox, which shows when the next transaction begins with this recipient.
            if index > 0 && reply.may_mean_too_many() {
                break;
            }
            let reason = reply.about(recipient);
            if reply.is_temporary() {
                return Err(retry(reason));
            }
            log::warn!("{reason}");
            if reply.blames_the_address() {
                sent.refused.push(recipient);
                refusals.push(reason);
            } else {
                denial.get_or_insert(reason);
            }
            if index + 1 == mail.primary && sent.accepted.is_empty() {
                return Err(denial.map_or_else(|| fatal(refusals.join("; ")), retry));
            }
        }
        match denial {
            Some(reason) if sent.accepted.is_empty() && sent.refused.is_empty() => Err(retry(reason)),
            _ => Ok(sent),
        }
    }

    fn data(&mut self, text: &[u8]) -> Result<String> {
        let ready = self.command("DATA")?;
        if ready.code != 354 {
            return Err(ready.refusal("the message"));
        }
        write_data(self.connection.get_mut(), text).map_err(|error| broken(&error))?;
        Reply::read_confirmation(&mut self.connection)
    }

    fn command(&mut self, line: &str) -> Result<Reply> {
        self.write(&format!("{line}\r\n"))?;
        Reply::read(&mut self.connection)
    }

    fn write(&mut self, text: &str) -> Result<()> {
        let connection = self.connection.get_mut();
        connection.write_all(text.as_bytes()).and_then(|()| connection.flush()).map_err(|error| broken(&error))
    }
}

/// Writes a message with its leading dots doubled, and the line that ends it.
fn write_data(connection: impl Write, text: &[u8]) -> io::Result<()> {
    let mut output = BufWriter::new(connection);
    for line in text.split_inclusive(|byte| *byte == b'\n') {
        if line.starts_with(b".") {
            output.write_all(b".")?;
        }
        output.write_all(line)?;
    }
    output.write_all(if text.ends_with(b"\r\n") { b".\r\n" } else { b"\r\n.\r\n" })?;
    output.flush()
}

#[cfg(test)]
mod tests {
    use std::io::BufRead;
    use std::net::{TcpListener, TcpStream};
    use std::thread::JoinHandle;

    use jobq_guest::Error;

    use super::*;

    /// Starts a mail server for one connection. `script` pairs the start of a line with the reply to it, and all other
    /// commands succeed. The thread returns everything that the client sent.
    fn server(script: &'static [(&str, &str)]) -> (TcpStream, JoinHandle<String>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let serving = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let mut lines = BufReader::new(stream.try_clone().unwrap());
            let mut sent = String::new();
            let mut in_message = false;
            let mut line = "greeting".to_owned();
            loop {
                let scripted = script.iter().find(|(prefix, _)| line.starts_with(prefix)).map(|(_, reply)| *reply);
                let reply = match line.trim_end() {
                    "greeting" => "220 mx.example ESMTP\r\n",
                    line if line.starts_with("EHLO") => "250-mx.example\r\n250-AUTH LOGIN PLAIN\r\n250 8BITMIME\r\n",
                    "DATA" => "354 go on\r\n",
                    _ => "250 fine\r\n",
                };
                if !in_message || line == ".\r\n" {
                    in_message = line == "DATA\r\n" && scripted.is_none();
                    // The write fails if the client has already closed the connection.
                    _ = stream.write_all(scripted.unwrap_or(reply).as_bytes());
                }
                line.clear();
                // An empty reply closes the connection.
                if scripted == Some("") || lines.read_line(&mut line).unwrap_or(0) == 0 {
                    return sent;
                }
                sent.push_str(&line);
            }
        });
        (client, serving)
    }

    fn mail<'a>(recipients: &[&'a str]) -> Mail<'a> {
        Mail {
            from: "shop@example.com",
            recipients: recipients.to_vec(),
            text: b"Subject: S\r\n\r\n.\r\n..x\r\n",
            primary: recipients.len(),
        }
    }

    fn send<'a>(connection: impl Transport, login: Option<&Login>, mail: &Mail<'a>) -> Result<Sent<'a>> {
        Session::open(connection, &Server { host: "mx.example", login, is_plaintext: true }, mail.from)?.send(mail)
    }

    fn outcome<'a>(script: &'static [(&str, &str)], recipients: &[&'a str]) -> Result<Sent<'a>> {
        send(server(script).0, None, &mail(recipients))
    }

    #[test]
    fn a_message_arrives_with_its_envelope_and_its_dots() {
        let (connection, serving) = server(&[(".\r\n", "250 2.0.0 queued as 4F2\r\n")]);
        let login = Login { user: "shop".into(), password: "hunter2".into() };
        let accepted = send(connection, Some(&login), &mail(&["a@example.org", "b@example.org"])).unwrap();
        assert_eq!(accepted.reply.unwrap(), "2.0.0 queued as 4F2");
        assert_eq!(accepted.accepted, ["a@example.org", "b@example.org"]);
        assert_eq!(
            serving.join().unwrap(),
            "EHLO example.com\r\nAUTH PLAIN AHNob3AAaHVudGVyMg==\r\nMAIL FROM:<shop@example.com>\r\n\
             RCPT TO:<a@example.org>\r\nRCPT TO:<b@example.org>\r\nDATA\r\n\
             Subject: S\r\n\r\n..\r\n...x\r\n.\r\nQUIT\r\n"
        );
    }

    #[test]
    fn what_may_pass_or_be_mended_is_retried() {
        for (script, message) in [
            (&[("greeting", "421 busy\r\n")][..], "the mail server rejected a new connection: 421 busy"),
            (&[("greeting", "554 no service\r\n")], "the mail server rejected a new connection: 554 no service"),
            (&[("EHLO", "502 what?\r\n")], "the mail server rejected EHLO: 502 what?"),
            (&[("MAIL", "530 log in first\r\n")], "the mail server rejected the sender: 530 log in first"),
            (&[("RCPT", "450-4.2.1\r\n450 later\r\n")], "the mail server rejected a@example.org: 450 4.2.1 later"),
            (&[("DATA", "530 log in first\r\n")], "the mail server rejected the message: 530 log in first"),
            (&[("DATA", "451 later\r\n")], "the mail server rejected the message: 451 later"),
            (&[(".\r\n", "452 full\r\n")], "the mail server rejected the message: 452 full"),
            (
                &[("greeting", "\x16\x03\x01\r\n")],
                "expected an SMTP reply, but received \"\\u{16}\\u{3}\\u{1}\"; does the port need /tls?",
            ),
            (&[("MAIL", "")], "the mail server closed the connection"),
        ] {
            assert_eq!(outcome(script, &["a@example.org"]), Err(Error::Retry(message.into())), "{script:?}");
        }
    }

    #[test]
    fn what_is_refused_for_good_is_fatal() {
        for (script, message) in [
            (&[("RCPT", "550 5.1.1 unknown\r\n")][..], "the mail server rejected a@example.org: 550 5.1.1 unknown"),
            (&[("DATA", "554 no\r\n")], "the mail server rejected the message: 554 no"),
            (&[(".\r\n", "552 too large\r\n")], "the mail server rejected the message: 552 too large"),
        ] {
            assert_eq!(outcome(script, &["a@example.org"]), Err(Error::Fatal(message.into())), "{script:?}");
        }
    }

    #[test]
    fn a_recipient_is_given_up_only_if_the_reply_is_about_its_address() {
        for (reply, is_final) in [
            ("550 5.1.1 no such user", true),
            ("550 5.2.1 mailbox disabled", true),
            ("550 5.4.1 Recipient address rejected", true),
            ("552 5.2.2 mailbox full", true),
            ("554 5.1.1 unknown", true),
            ("501 5.1.3 Bad recipient address syntax", true),
            ("530 5.7.0 Authentication required", false),
            ("530 log in first", false),
            ("503 log in first", false),
            ("504 5.5.2 Helo command rejected", false),
            ("554 5.7.1 Relay access denied", false),
            ("554 relay access denied", false),
            ("550 relay not permitted", false),
            ("550 5.0.0 Sender verify failed", false),
            ("553 that domain isn't in my list of allowed rcpthosts", false),
            ("550 5.7.1 Relaying denied", false),
            ("553 5.7.1 Sender address rejected: not logged in", false),
            ("550 5.1.0 Sender address rejected: User unknown", false),
            ("550 5.1.8 Sender address rejected: Domain not found", false),
            ("552 5.5.3 too many recipients today", false),
        ] {
            let script = vec![("RCPT", &*format!("{reply}\r\n").leak())].leak();
            let reason = format!("the mail server rejected a@example.org: {reply}");
            let expected = if is_final { fatal(reason) } else { retry(reason) };
            assert_eq!(outcome(script, &["a@example.org"]), Err(expected));
        }
    }

    /// The server stays connected and silent, so waiting for it would block.
    #[test]
    fn nothing_is_awaited_once_the_server_has_accepted_the_message() {
        for (script, text) in [
            (&[("QUIT", "2")][..], "fine"),
            (&[(".\r\n", "250 queued"), ("QUIT", "2")], "queued"),
            (&[(".\r\n", "250-queued\r\n"), ("QUIT", "2")], "queued"),
            (&[(".\r\n", "250-queued\r\n250 as 4F2\r\n"), ("QUIT", "")], "queued\nas 4F2"),
        ] {
            assert_eq!(outcome(script, &["a@example.org"]).unwrap().reply.unwrap(), text, "{script:?}");
        }
    }

    #[test]
    fn one_unknown_recipient_does_not_keep_the_mail_from_the_others() {
        let script = &[("RCPT TO:<b@", "550 5.1.1 unknown\r\n")];
        let accepted = outcome(script, &["a@example.org", "b@example.org"]).unwrap();
        assert_eq!(accepted.refused, ["b@example.org"]);
    }

    #[test]
    fn nobody_gets_the_mail_twice_because_of_a_recipient_that_has_to_wait() {
        let script = &[("RCPT TO:<b@", "450 later\r\n")];
        let (connection, serving) = server(script);
        let waits = send(connection, None, &mail(&["a@example.org", "b@example.org"]));
        assert_eq!(waits, Err(Error::Retry("the mail server rejected b@example.org: 450 later".into())));
        assert!(!serving.join().unwrap().contains("DATA"));
    }

    #[test]
    fn a_copy_is_not_sent_without_the_original() {
        let (connection, serving) = server(&[("RCPT TO:<a@", "550 5.1.1 unknown\r\n")]);
        let result = send(connection, None, &Mail { primary: 1, ..mail(&["a@example.org", "archive@example.org"]) });
        assert_eq!(result, Err(Error::Fatal("the mail server rejected a@example.org: 550 5.1.1 unknown".into())));
        assert!(!serving.join().unwrap().contains("DATA"));
    }

    #[test]
    fn an_endless_answer_is_not_read_to_its_end() {
        struct Endless;

        impl Read for Endless {
            fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
                buffer.fill(b'2');
                Ok(buffer.len())
            }
        }

        impl Write for Endless {
            fn write(&mut self, buffer: &[u8]) -> io::Result<usize> {
                Ok(buffer.len())
            }

            fn flush(&mut self) -> io::Result<()> {
                Ok(())
            }
        }

        impl Transport for Endless {
            fn start_tls(&mut self, _: &str) -> Result<(), String> {
                Err("no TLS".to_owned())
            }
        }

        let reply = send(Endless, None, &mail(&["a@example.org"]));
        assert_eq!(reply, Err(Error::Retry("the mail server's reply is too long".into())));
    }

    #[test]
    fn a_password_is_not_sent_where_the_server_does_not_ask_for_it() {
        let (connection, serving) = server(&[("EHLO", "250 mx.example\r\n")]);
        let login = Login { user: "shop".into(), password: "hunter2".into() };
        let Err(Error::Retry(message)) = send(connection, Some(&login), &mail(&["a@example.org"])) else {
            panic!("sent")
        };
        assert_eq!(message, "the mail server offers no AUTH PLAIN".into());
        assert_eq!(serving.join().unwrap(), "EHLO example.com\r\n");
    }

    #[test]
    fn a_password_is_not_sent_without_tls() {
        let offer = "250-mx.example\r\n250-STARTTLS\r\n250 AUTH PLAIN\r\n";
        for (script, reason, sent) in [
            (vec![], "offers no STARTTLS", ""),
            (vec![("EHLO", offer), ("STARTTLS", "454 not now\r\n")], "454 not now", "STARTTLS\r\n"),
            (vec![("EHLO", offer), ("STARTTLS", "220 go on\r\n")], "STARTTLS failed", "STARTTLS\r\n"),
            (vec![("EHLO", offer), ("STARTTLS", "220 go on\r\n250 forged\r\n")], "more than its reply", "STARTTLS\r\n"),
        ] {
            let (connection, serving) = server(script.leak());
            let login = Login { user: "shop".into(), password: "hunter2".into() };
            let server = Server { host: "mx.example", login: Some(&login), is_plaintext: false };
            let Err(Error::Retry(message)) = Session::open(connection, &server, "shop@example.com") else {
                panic!("logged in")
            };
            assert!(message.contains(reason), "{message}");
            assert_eq!(serving.join().unwrap(), format!("EHLO example.com\r\n{sent}"));
        }
    }
}
