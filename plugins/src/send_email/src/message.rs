//! Renders an email as an RFC 5322 message.

use std::time::{SystemTime, UNIX_EPOCH};

use mail_builder::MessageBuilder;
use mail_builder::headers::address::Address;

use crate::address::Mailbox;
use crate::attachment::Loaded;
use crate::email::Email;

/// The parts of a message that the handler supplies.
pub(crate) struct Envelope<'a> {
    pub(crate) from: Mailbox,
    /// The Message-ID is derived from this id, so that a receiver can recognize a message that was sent twice.
    pub(crate) job_id: &'a str,
    pub(crate) date: SystemTime,
}

/// Whether the message has a `Bcc` header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bcc {
    /// For the outbox. The program that sends the file needs the header, and removes it.
    Shown,
    /// For SMTP, which names the recipients separately.
    Hidden,
}

/// Writes a message. Its lines end with CRLF and hold nothing but ASCII.
pub(crate) fn compose(email: &Email, attachments: Vec<Loaded>, envelope: &Envelope<'_>, bcc: Bcc) -> Vec<u8> {
    let Envelope { from, job_id, date } = envelope;
    let seconds = date.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
    let mut message = MessageBuilder::new()
        .from(address(from))
        .subject(&*email.subject)
        .date(i64::try_from(seconds).unwrap_or(i64::MAX))
        .message_id(format!("{job_id}@{}", from.domain()));
    let shown_bcc = if bcc == Bcc::Shown { &email.bcc[..] } else { &[] };
    for (name, mailboxes) in
        [("To", &email.to[..]), ("Cc", &email.cc), ("Bcc", shown_bcc), ("Reply-To", &email.reply_to)]
    {
        if !mailboxes.is_empty() {
            message = message.header(name, Address::new_list(mailboxes.iter().map(address).collect()));
        }
    }
    if let Some(text) = &email.text {
        message = message.text_body(&**text);
    }
    if let Some(html) = &email.html {
        message = message.html_body(&**html);
    }
    for Loaded { filename, content_type, content } in attachments {
        message = message.attachment(content_type, filename, content);
    }
    let mut written = Vec::new();
    message.serialize(&mut written);
    written
}

fn address(mailbox: &Mailbox) -> Address<'_> {
    Address::new_address(mailbox.name.as_deref(), &*mailbox.address)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn compose_json(payload: &str, bcc: Bcc) -> String {
        let email: Email = serde_json::from_str(payload).unwrap();
        email.check().unwrap();
        let from = Mailbox::parse("Tienda Ñ <noreply@shop.example>").unwrap();
        let date = UNIX_EPOCH + Duration::from_secs(1_796_000_000);
        let message =
            String::from_utf8(compose(&email, Vec::new(), &Envelope { from, job_id: "0193-7", date }, bcc)).unwrap();
        assert!(message.is_ascii(), "{message}");
        assert!(message.replace("\r\n", "").find(['\r', '\n']).is_none(), "{message:?}");
        assert!(message.split("\r\n").all(|line| line.len() <= 78), "{message}");
        message
    }

    #[test]
    fn the_header_names_sender_recipients_and_job() {
        let message = compose_json(
            r#"{"to": ["Ana <ana@example.com>", "bob@example.com"], "cc": "c@example.com", "reply_to": "help@shop.example",
                "subject": "Año nuevo", "text": "Hola Ana,\n¡feliz año!\n"}"#,
            Bcc::Hidden,
        );
        for line in [
            "<noreply@shop.example>\r\n",
            "Cc: <c@example.com>\r\n",
            "Reply-To: <help@shop.example>\r\n",
            "Date: Mon, 30 Nov 2026 00:53:20 +0000\r\n",
            "Message-ID: <0193-7@shop.example>\r\n",
            "MIME-Version: 1.0\r\n",
        ] {
            assert!(message.contains(line), "{line}: {message}");
        }
        assert!(message.contains("<ana@example.com>, <bob@example.com>\r\n"), "{message}");
    }

    #[test]
    fn only_the_program_that_sends_it_sees_bcc() {
        let payload = r#"{"to": "a@example.com", "bcc": "secret@example.com", "subject": "S", "text": "T"}"#;
        assert!(compose_json(payload, Bcc::Shown).contains("Bcc: <secret@example.com>\r\n"));
        assert!(!compose_json(payload, Bcc::Hidden).contains("secret"));
    }

    #[test]
    fn text_and_html_are_alternatives_the_better_one_last() {
        let message = compose_json(
            r#"{"to": "a@example.com", "subject": "S", "text": "plain", "html": "<p class=\"x\">rich</p>"}"#,
            Bcc::Hidden,
        );
        let at = |part: &str| message.find(part).unwrap_or_else(|| panic!("{part}: {message}"));
        assert!(at("multipart/alternative") < at("text/plain") && at("text/plain") < at("text/html"));
    }

    #[test]
    fn nothing_can_add_a_header() {
        let message = compose_json(
            r#"{"to": "\"A, \\\" B\" <a@example.com>", "subject": "é", "text": "\r\n\r\n.\r\nBcc: x@example.com"}"#,
            Bcc::Hidden,
        );
        let (head, body) = message.split_once("\r\n\r\n").unwrap();
        assert!(!head.contains("Bcc") && body.contains("Bcc: x@example.com"), "{message}");
    }
}
