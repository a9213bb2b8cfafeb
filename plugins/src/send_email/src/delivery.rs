//! Gets a message to each of its recipients once, in as many transactions as the mail server needs.
//!
//! Each transaction is a step, so a retry sends the message only to those who don't have it yet.

use std::collections::HashSet;
use std::io::{Read, Write};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use jobq_guest::{Context, Result, log};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::smtp::{Mail, Session};

/// The most recipients that one transaction names, which keeps the value of its step below the limit.
const MAX_RECIPIENTS: usize = 1_000;

/// The outcome of a message that every recipient has either got or permanently refused.
pub(crate) struct Delivered {
    /// The number of recipients that the mail server accepted.
    pub(crate) recipients: usize,
    pub(crate) refused: Vec<String>,
    /// The mail server's last reply to the message in this attempt. It often contains an id for the message.
    pub(crate) answer: String,
}

/// What a step stores about its transaction. The lists hold [`key`]s.
#[derive(Default, Deserialize, Serialize)]
struct Settled {
    accepted: Vec<String>,
    refused: Vec<String>,
    /// Whether no recipient is left. It is stored, so that a job whose payload was edited still reaches all its steps.
    is_last: bool,
}

struct Recipient<'a> {
    address: &'a str,
    key: String,
    is_primary: bool,
}

struct Delivery<'a> {
    mail: &'a Mail<'a>,
    /// The recipients that no transaction has settled, with the primary ones first.
    pending: Vec<Recipient<'a>>,
    has_reached_primary: bool,
    delivered: Delivered,
}

/// Delivers `mail`, with a session from `open` for each transaction.
pub(crate) fn deliver<C: Read + Write>(
    mail: &Mail<'_>,
    open: impl Fn() -> Result<Session<C>>,
    ctx: &Context,
) -> Result<Delivered> {
    let mut delivery = Delivery::new(mail);
    // One recipient needs no step, unless the job already has some because its payload used to name more.
    if delivery.pending.len() == 1 && ctx.patched("one recipient") {
        let settled = delivery.transact(open()?)?;
        delivery.settle(&settled);
        return Ok(delivery.delivered);
    }

    // Outside the steps, an unreachable server or a wrong password is an ordinary failed attempt.
    let mut first_session = Some(open()?);
    let mut number = 1;
    loop {
        let settled = ctx.step_n("transaction", number, || {
            let session = first_session.take().map_or_else(&open, Ok)?;
            delivery.transact(session)
        })?;
        delivery.settle(&settled);
        if settled.is_last {
            return Ok(delivery.delivered);
        }
        number += 1;
    }
}

impl<'a> Delivery<'a> {
    fn new(mail: &'a Mail<'a>) -> Self {
        let mut seen = HashSet::new();
        let mut pending = Vec::new();
        for (index, address) in mail.recipients.iter().enumerate() {
            let key = key(address);
            // A server can't merge two mentions of an address that are in different transactions.
            if seen.insert(key.clone()) {
                pending.push(Recipient { address, key, is_primary: index < mail.primary });
            }
        }
        let delivered = Delivered { recipients: 0, refused: Vec::new(), answer: String::new() };
        Self { mail, pending, has_reached_primary: false, delivered }
    }

    /// Offers the message to the pending recipients.
    fn transact(&mut self, session: Session<impl Read + Write>) -> Result<Settled> {
        if self.pending.is_empty() {
            return Ok(Settled { is_last: true, ..Settled::default() });
        }
        let recipients = self.pending.iter().take(MAX_RECIPIENTS).map(|recipient| recipient.address).collect();
        let primary = if self.has_reached_primary {
            0
        } else {
            self.pending.iter().filter(|recipient| recipient.is_primary).count()
        };
        let sent = session.send(&Mail { recipients, primary, ..*self.mail })?;
        if let Some(reply) = sent.reply {
            let bytes = self.mail.text.len();
            log::info!("the mail server accepted {bytes} bytes for {} recipients: {reply}", sent.accepted.len());
            self.delivered.answer = reply;
        }
        Ok(Settled {
            is_last: sent.accepted.len() + sent.refused.len() == self.pending.len(),
            accepted: sent.accepted.into_iter().map(key).collect(),
            refused: sent.refused.into_iter().map(key).collect(),
        })
    }

    fn settle(&mut self, settled: &Settled) {
        for recipient in self.pending.extract_if(.., |recipient| settled.accepted.contains(&recipient.key)) {
            self.delivered.recipients += 1;
            self.has_reached_primary |= recipient.is_primary;
        }
        for recipient in self.pending.extract_if(.., |recipient| settled.refused.contains(&recipient.key)) {
            self.delivered.refused.push(recipient.address.to_owned());
        }
    }
}

/// Identifies an address without quoting it. A step can't store a secret, and MAIL_USER is often an address.
fn key(address: &str) -> String {
    let (local, domain) = address.rsplit_once('@').unwrap_or((address, ""));
    let digest = Sha256::digest(format!("{local}@{}", domain.to_ascii_lowercase()));
    BASE64_STANDARD.encode(&digest[..9])
}

#[cfg(test)]
mod tests;
