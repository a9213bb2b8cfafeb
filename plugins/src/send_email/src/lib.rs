//! The `send_email` handler, which sends a message to a mail server or writes it to an outbox.
//!
//! `{"to": "Ana <ana@example.com>", "subject": "Welcome", "text": "It is good to have you."}` goes to the mail server that the
//! variable MAIL_RELAY names as `host:port`. Without that variable, it becomes the file `/outbox/JOB_ID.eml`.
//! docs/reference/plugins.md lists all fields and settings.
//!
//! A job that runs twice leaves one file. A mail server may get a message twice if its first reply is lost; both copies
//! have the same Message-ID.

mod address;
mod attachment;
mod connection;
mod delivery;
mod email;
mod message;
mod relay;
mod reply;
mod sender;
mod smtp;

use std::time::SystemTime;

use jobq_guest::{Context, Result, fatal, log, retry};

use crate::address::Mailbox;
use crate::delivery::Delivered;
use crate::email::Email;
use crate::message::{Bcc, Envelope};
use crate::relay::Relay;
use crate::smtp::Mail;

/// The guest path of the directory that messages are written to.
const OUTBOX: &str = "/outbox";

jobq_guest::handler!(send);

/// The result of the job. It contains no environment variables, because they may be secret.
#[derive(serde::Serialize)]
#[serde(untagged)]
enum Sent {
    Written {
        /// The name of the file in the outbox.
        file: String,
        recipients: usize,
        bytes: u64,
        /// Whether an earlier attempt had already written the file.
        already_there: bool,
    },
    Relayed {
        /// The number of recipients that the mail server accepted.
        recipients: usize,
        refused: Vec<String>,
        bytes: usize,
        /// The mail server's last reply to the message.
        answer: String,
    },
}

fn send(email: Email, ctx: &Context) -> Result<Sent> {
    let variable = |name: &str| std::env::var(name).ok();
    let from = sender::choose(email.from.as_ref(), variable, ctx.job_type())?;
    match variable("MAIL_RELAY") {
        Some(relay) => send_to_relay(&email, from, &Relay::parse(&relay, variable)?, ctx),
        None => write_to_outbox(&email, from, ctx),
    }
}

fn compose(email: &Email, from: Mailbox, bcc: Bcc, ctx: &Context) -> Result<Vec<u8>> {
    email.check().map_err(fatal)?;
    let job_id = ctx.job_id();
    let is_plain = job_id.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    if !is_plain || job_id.is_empty() || job_id.starts_with('.') || job_id.len() > 100 {
        return Err(fatal(format!("the job id {job_id:?} can't be used in a file name or a Message-ID")));
    }
    let attachments = attachment::load(&email.attachments, ctx)?;
    Ok(message::compose(email, attachments, &Envelope { from, job_id, date: SystemTime::now() }, bcc))
}

fn write_to_outbox(email: &Email, from: Mailbox, ctx: &Context) -> Result<Sent> {
    let message = compose(email, from, Bcc::Shown, ctx)?;
    let outbox = ctx.dir(OUTBOX).map_err(|error| {
        retry(format!("{error}, with write = true; or set the variable MAIL_RELAY to send through a mail server"))
    })?;

    let file = format!("{}.eml", ctx.job_id());
    let recipients = email.recipients();
    if let Ok(metadata) = outbox.path(&file)?.metadata() {
        log::info!("{file} is already in the outbox: an earlier attempt wrote it");
        return Ok(Sent::Written { file, recipients, bytes: metadata.len(), already_there: true });
    }

    outbox.write(&file, &message)?;
    log::info!("{file} written, {} bytes for {recipients} recipients", message.len());
    Ok(Sent::Written { file, recipients, bytes: message.len() as u64, already_there: false })
}

fn send_to_relay(email: &Email, from: Mailbox, relay: &Relay, ctx: &Context) -> Result<Sent> {
    let sender = from.address.clone();
    let text = compose(email, from, Bcc::Hidden, ctx)?;
    let everyone = email.to.iter().chain(&email.cc).chain(&email.bcc);
    let mail = Mail {
        from: &sender,
        recipients: everyone.map(|mailbox| &*mailbox.address).collect(),
        text: &text,
        primary: if email.to.is_empty() { email.recipients() } else { email.to.len() },
    };

    let Delivered { recipients, refused, answer } = relay.send(&mail, ctx)?;
    Ok(Sent::Relayed { recipients, refused, bytes: text.len(), answer })
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::{Path, PathBuf};

    use jobq_guest::Error;
    use jobq_guest::testing::Fake;

    use super::*;

    const ANA: &str = r#"{"to": "ana@example.com", "subject": "Welcome", "body": "It is good to have you."}"#;

    /// Creates an empty directory that no other test uses.
    fn outbox(test: &str) -> PathBuf {
        let dir = std::env::temp_dir().join(format!("send_email-{}-{test}", std::process::id()));
        let _ = fs::remove_dir_all(&dir);
        fs::create_dir_all(&dir).unwrap();
        dir
    }

    fn run(fake: Fake, outbox: &Path, payload: &str) -> Result<String> {
        let from = Mailbox::parse("Shop <noreply@example.com>").unwrap();
        fake.dir(OUTBOX, outbox).run(|email: Email, ctx: &Context| write_to_outbox(&email, from.clone(), ctx), payload)
    }

    #[test]
    fn writes_one_file_a_job_however_often_it_runs() {
        let outbox = outbox("twice");
        let first = run(Fake::new().job_id("job-1"), &outbox, ANA).unwrap();
        let written = fs::read_to_string(outbox.join("job-1.eml")).unwrap();
        assert_eq!(
            first,
            format!(r#"{{"file":"job-1.eml","recipients":1,"bytes":{},"already_there":false}}"#, written.len())
        );

        let second = run(Fake::new().job_id("job-1").attempt(2), &outbox, ANA).unwrap();
        assert_eq!(second, first.replace("false", "true"));
        assert_eq!(fs::read_to_string(outbox.join("job-1.eml")).unwrap(), written);
        assert_eq!(fs::read_dir(&outbox).unwrap().count(), 1, "no temporary file is left");
        fs::remove_dir_all(outbox).unwrap();
    }

    #[test]
    fn what_will_never_be_an_email_is_fatal() {
        let outbox = outbox("fatal");
        for (payload, message) in [
            (
                r#"{"to": "ana@example", "subject": "S", "text": "T"}"#,
                r#"bad payload at `to`: "ana@example" has the domain `example`, which has no dot at line 1 column 20"#,
            ),
            (
                r#"{"to": ["ana@example.com", "bob"], "subject": "S", "text": "T"}"#,
                r#"bad payload at `to[1]`: "bob" has no `@` at line 1 column 32"#,
            ),
            (
                r#"{"to": "ana@example.com", "cc": 7, "subject": "S", "text": "T"}"#,
                "bad payload at `cc`: invalid type: integer `7`, expected an address such as \"Ana <ana@example.com>\", \
                 or a list of them at line 1 column 33",
            ),
            (r#"{"to": [], "subject": "S", "text": "T"}"#, "there is no recipient: `to`, `cc` and `bcc` are all empty"),
            (r#"{"to": "a@b.example", "subject": "S"}"#, "there is nothing to send: `text` or `html` is missing"),
            (
                r#"{"to": "a@b.example", "subject": "S\r\nBcc: all@b.example", "text": "T"}"#,
                "`subject` contains a line break or another control character",
            ),
            (
                r#"{"to": "a@b.example", "subject": "S", "text": "a\u0000b"}"#,
                "`text` or `html` contains a NUL character, which mail can't carry; remove it",
            ),
            (r#"{"to": "a@b.example", "text": "T"}"#, "bad payload: missing field `subject` at line 1 column 34"),
        ] {
            assert_eq!(run(Fake::new(), &outbox, payload), Err(Error::Fatal(message.into())), "{payload}");
        }
        assert_eq!(fs::read_dir(&outbox).unwrap().count(), 0);
        fs::remove_dir_all(outbox).unwrap();
    }

    #[test]
    fn no_field_is_ignored() {
        for (fields, expected) in [
            (r#""headers": {}"#, "unknown field `headers`"),
            (r#""to": "bob@example.com""#, "duplicate field `to`"),
            (r#""body": "B""#, "duplicate field `text`"),
            (r#""reply_to": [], "replyTo": []"#, "duplicate field `reply_to`"),
        ] {
            let payload = format!(r#"{{"to": "ana@example.com", "subject": "S", "text": "T", {fields}}}"#);
            let result = run(Fake::new(), Path::new("/no/such/outbox"), &payload);
            assert!(matches!(&result, Err(Error::Fatal(message)) if message.contains(expected)), "{result:?}");
        }
    }

    #[test]
    fn a_missing_outbox_is_retried_and_names_both_remedies() {
        let result = run(Fake::new(), Path::new("/no/such/outbox"), ANA);
        let Err(Error::Retry(message)) = result else { panic!("{result:?}") };
        assert!(message.contains(r#"guest = "/outbox""#) && message.contains("MAIL_RELAY"), "{message}");
    }

    #[test]
    fn an_id_that_is_no_file_name_is_refused() {
        let outbox = outbox("id");
        for id in ["../x", "a/b", "", ".hidden", "a\r\nb"] {
            let answer = run(Fake::new().job_id(id), &outbox, ANA);
            assert_eq!(
                answer,
                Err(Error::Fatal(format!("the job id {id:?} can't be used in a file name or a Message-ID").into()))
            );
        }
        fs::remove_dir_all(outbox).unwrap();
    }
}
