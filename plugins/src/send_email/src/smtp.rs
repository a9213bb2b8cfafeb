//! Hands a message to a mail server (RFC 5321), over any connection.
//!
//! Transient failures are retried: 4xx replies, a broken connection, and anything that a change of settings can fix. A
//! permanent rejection of all primary recipients or of the message itself is fatal.

use std::io::{self, BufRead, BufReader, BufWriter, Read, Write};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use jobq_guest::{Error, Result, fatal, log, retry};

/// The limit on all lines of one reply together, in bytes.
const MAX_REPLY: u64 = 64 << 10;

/// The number of characters of a reply that an error quotes.
const MAX_QUOTED: usize = 300;

/// A message with its envelope.
pub(crate) struct Mail<'a> {
    pub(crate) from: &'a str,
    pub(crate) recipients: Vec<&'a str>,
    pub(crate) text: &'a [u8],
    /// The number of leading recipients that the message is for. The remaining recipients get copies.
    pub(crate) primary: usize,
}

/// The credentials for `AUTH PLAIN`.
pub(crate) struct Login {
    pub(crate) user: String,
    pub(crate) password: String,
}

/// The outcome of a message that the server accepted.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Accepted {
    /// The server's reply, which often contains its id for the message.
    pub(crate) reply: String,
    /// The recipients that the server refused permanently.
    pub(crate) refused: Vec<String>,
}

/// Runs one SMTP session, which delivers `mail`.
pub(crate) fn send(connection: impl Read + Write, login: Option<&Login>, mail: &Mail<'_>) -> Result<Accepted> {
    let mut session = Session { connection: BufReader::new(connection) };
    session.reply()?.or_retry("a new connection")?;
    let own_domain = mail.from.rsplit_once('@').map_or("localhost", |(_, domain)| domain);
    let extensions = session.command(&format!("EHLO {own_domain}"))?.or_retry("EHLO")?;
    if let Some(login) = login {
        session.log_in(login, &extensions)?;
    }

    session.command(&format!("MAIL FROM:<{}>", mail.from))?.or_retry("the sender")?;
    let refused = session.recipients(mail)?;
    let reply = session.data(mail.text)?;
    // The server has accepted the message, so a failure to quit must not cause a retry.
    _ = session.command("QUIT");
    Ok(Accepted { reply: reply.text, refused })
}

struct Session<C: Read + Write> {
    connection: BufReader<C>,
}

impl<C: Read + Write> Session<C> {
    fn log_in(&mut self, login: &Login, extensions: &Reply) -> Result<()> {
        let offers_plain = |line: &str| {
            let mut words = line.split([' ', '=']);
            words.next().is_some_and(|word| word.eq_ignore_ascii_case("AUTH"))
                && words.any(|word| word.eq_ignore_ascii_case("PLAIN"))
        };
        if !extensions.text.lines().any(offers_plain) {
            return Err(retry(
                "the mail server offers no AUTH PLAIN; many offer it only through TLS: \
                 the entry of `tcp` in jobq.toml ends with /tls then",
            ));
        }
        let token = BASE64_STANDARD.encode(format!("\0{}\0{}", login.user, login.password));
        self.command(&format!("AUTH PLAIN {token}"))?.or_retry("MAIL_USER and MAIL_PASSWORD").map(drop)
    }

    /// Names the recipients, and returns those that are refused permanently.
    ///
    /// A temporary refusal fails the attempt before the message is sent, so the retry sends no duplicates.
    fn recipients(&mut self, mail: &Mail<'_>) -> Result<Vec<String>> {
        let mut refused = Vec::new();
        let mut reasons = Vec::new();
        for (index, recipient) in mail.recipients.iter().enumerate() {
            let reply = self.command(&format!("RCPT TO:<{recipient}>"))?;
            if reply.is_positive() {
                continue;
            }
            let reason = reply.about(recipient);
            if reply.is_temporary() {
                return Err(retry(reason));
            }
            log::warn!("{reason}");
            refused.push((*recipient).to_owned());
            reasons.push(reason);
            if index < mail.primary && refused.len() == mail.primary {
                return Err(fatal(reasons.join("; ")));
            }
        }
        Ok(refused)
    }

    fn data(&mut self, text: &[u8]) -> Result<Reply> {
        let ready = self.command("DATA")?;
        if ready.code != 354 {
            return Err(ready.refusal("the message"));
        }
        write_data(self.connection.get_mut(), text).map_err(|error| broken(&error))?;
        let reply = self.reply()?;
        if reply.is_positive() { Ok(reply) } else { Err(reply.refusal("the message")) }
    }

    fn command(&mut self, line: &str) -> Result<Reply> {
        self.write(&format!("{line}\r\n"))?;
        self.reply()
    }

    fn write(&mut self, text: &str) -> Result<()> {
        let connection = self.connection.get_mut();
        connection.write_all(text.as_bytes()).and_then(|()| connection.flush()).map_err(|error| broken(&error))
    }

    /// Reads all lines of a reply. Each line but the last has a hyphen after its code, as in `250-`.
    fn reply(&mut self) -> Result<Reply> {
        let mut lines = (&mut self.connection).take(MAX_REPLY);
        let mut text = String::new();
        loop {
            let mut line = Vec::new();
            lines.read_until(b'\n', &mut line).map_err(|error| broken(&error))?;
            if lines.limit() == 0 {
                return Err(retry("the mail server's reply is too long"));
            }
            if !line.ends_with(b"\n") {
                return Err(retry("the mail server closed the connection"));
            }
            let line = String::from_utf8_lossy(&line);
            let code = line.get(..3).filter(|code| code.bytes().all(|byte| byte.is_ascii_digit()));
            let Some(code) = code.and_then(|code| code.parse().ok()) else {
                let start: String = line.trim_end().chars().take(60).collect();
                return Err(retry(format!("expected an SMTP reply, but received {start:?}; does the port need /tls?")));
            };
            text.push_str(line.get(4..).unwrap_or_default().trim_end());
            if line.as_bytes()[3] != b'-' {
                return Ok(Reply { code, text });
            }
            text.push('\n');
        }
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

fn broken(error: &io::Error) -> Error {
    retry(format!("lost the connection to the mail server: {error}"))
}

struct Reply {
    code: u16,
    text: String,
}

impl Reply {
    fn is_positive(&self) -> bool {
        (200..300).contains(&self.code)
    }

    fn is_temporary(&self) -> bool {
        (400..500).contains(&self.code)
    }

    /// Turns any refusal into a retry. Use it for commands that depend on the settings rather than on the message.
    fn or_retry(self, what: &str) -> Result<Self> {
        if self.is_positive() { Ok(self) } else { Err(retry(self.about(what))) }
    }

    /// Converts a refusal of the message itself, which is fatal unless the server calls it temporary.
    fn refusal(&self, what: &str) -> Error {
        if self.is_temporary() { retry(self.about(what)) } else { fatal(self.about(what)) }
    }

    fn about(&self, what: &str) -> String {
        let text: String = self.text.replace('\n', " ").chars().take(MAX_QUOTED).collect();
        format!("the mail server rejected {what}: {} {text}", self.code)
    }
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};
    use std::thread::JoinHandle;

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

    fn outcome(script: &'static [(&str, &str)], recipients: &[&str]) -> Result<Accepted> {
        send(server(script).0, None, &mail(recipients))
    }

    #[test]
    fn a_message_arrives_with_its_envelope_and_its_dots() {
        let (connection, serving) = server(&[(".\r\n", "250 2.0.0 queued as 4F2\r\n")]);
        let login = Login { user: "shop".into(), password: "hunter2".into() };
        let accepted = send(connection, Some(&login), &mail(&["a@example.org", "b@example.org"])).unwrap();
        assert_eq!(accepted, Accepted { reply: "2.0.0 queued as 4F2".into(), refused: vec![] });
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
    fn one_unknown_recipient_does_not_keep_the_mail_from_the_others() {
        let script = &[("RCPT TO:<b@", "550 unknown\r\n")];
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
        let (connection, serving) = server(&[("RCPT TO:<a@", "550 unknown\r\n")]);
        let result = send(connection, None, &Mail { primary: 1, ..mail(&["a@example.org", "archive@example.org"]) });
        assert_eq!(result, Err(Error::Fatal("the mail server rejected a@example.org: 550 unknown".into())));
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
        assert!(message.starts_with("the mail server offers no AUTH PLAIN") && message.contains("/tls"), "{message}");
        assert_eq!(serving.join().unwrap(), "EHLO example.com\r\n");
    }
}
