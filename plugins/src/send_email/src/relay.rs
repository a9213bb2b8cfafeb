//! The SMTP relay, if one is configured.

use std::io::{ErrorKind, Read, Write};

use jobq_guest::{Context, Result, retry};

use crate::connection::connect;
use crate::delivery::{Delivered, deliver};
use crate::smtp::{Login, Mail, Server, Session};

/// The port on which SMTP starts with TLS (RFC 8314).
const IMPLICIT_TLS_PORT: u16 = 465;

/// The address of the mail server, and the credentials for it.
pub(crate) struct Relay {
    host: String,
    port: u16,
    login: Option<Login>,
    /// Whether MAIL_TLS is `off`.
    is_plaintext: bool,
}

impl Relay {
    /// Reads `host:port`, the value of MAIL_RELAY. The other variables are read through `variable`.
    pub(crate) fn parse(text: &str, variable: impl Fn(&str) -> Option<String>) -> Result<Self> {
        let Some((host, port)) = split_host_and_port(text) else {
            return Err(retry(
                "the variable MAIL_RELAY is not host:port, such as smtp.example.com:465; correct it in jobq.toml",
            ));
        };
        let login = match (variable("MAIL_USER"), variable("MAIL_PASSWORD")) {
            (Some(user), Some(password)) => Some(Login { user, password }),
            (None, None) => None,
            _ => {
                return Err(retry(
                    "MAIL_USER and MAIL_PASSWORD must be set together; add the missing one to jobq.toml",
                ));
            }
        };
        let is_plaintext = match variable("MAIL_TLS").as_deref() {
            None | Some("on") => false,
            Some("off") => true,
            Some(_) => return Err(retry("the variable MAIL_TLS is neither `on` nor `off`; correct it in jobq.toml")),
        };
        Ok(Self { host: host.into(), port, login, is_plaintext })
    }

    fn name(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }

    pub(crate) fn send(&self, mail: &Mail<'_>, ctx: &Context) -> Result<Delivered> {
        deliver(mail, || self.open(mail.from, ctx), ctx)
    }

    fn open(&self, from: &str, ctx: &Context) -> Result<Session<impl Read + Write + use<>>> {
        let host = self.host.trim_matches(['[', ']']);
        let connection = connect(host, self.port).map_err(|error| {
            let hint = match error.kind() {
                ErrorKind::PermissionDenied => format!(
                    "; grant it with tcp = [\"{}{}\"] under [jobs.{}] in jobq.toml",
                    self.name(),
                    if self.port == IMPLICIT_TLS_PORT { "/tls" } else { "" },
                    ctx.job_type()
                ),
                _ => String::new(),
            };
            retry(format!("cannot connect to the mail server {}: {error}{hint}", self.name()))
        })?;
        Session::open(connection, &Server { host, login: self.login.as_ref(), is_plaintext: self.is_plaintext }, from)
    }
}

fn split_host_and_port(text: &str) -> Option<(&str, u16)> {
    let (host, port) = text.rsplit_once(':')?;
    if host.is_empty() {
        return None;
    }
    Some((host, port.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use jobq_guest::Error;
    use jobq_guest::testing::Fake;

    use super::*;

    fn parse(text: &str, variables: &[(&str, &str)]) -> Result<Relay> {
        Relay::parse(text, |name| variables.iter().find(|(own, _)| *own == name).map(|(_, value)| (*value).into()))
    }

    #[test]
    fn what_the_settings_lack_is_worth_another_attempt() {
        for text in ["", "smtp.example.com", ":25", "smtp.example.com:smtp", "smtp.example.com:465/tls"] {
            let Err(Error::Retry(message)) = parse(text, &[]) else { panic!("{text}") };
            assert!(message.contains("such as smtp.example.com:465"), "{message}");
        }
        let Err(Error::Retry(message)) = parse("mx:25", &[("MAIL_USER", "shop")]) else { panic!("half a login") };
        assert!(message.contains("must be set together"), "{message}");
        let both = parse("[::1]:25", &[("MAIL_USER", "shop"), ("MAIL_PASSWORD", "hunter2")]).unwrap();
        assert!(both.name() == "[::1]:25" && both.login.is_some());
    }

    #[test]
    fn a_refused_connection_is_worth_another_attempt() {
        // Port 1 is outside the ephemeral range, so no other test can be listening on it.
        let relay = parse("127.0.0.1:1", &[]).unwrap();
        let result = Fake::new().run(
            |_: jobq_guest::RawJson, ctx: &Context| {
                let mail = Mail { from: "a@example.com", recipients: vec!["b@example.com"], text: b"", primary: 1 };
                relay.send(&mail, ctx).map(|delivered| delivered.answer)
            },
            "{}",
        );
        let Err(Error::Retry(message)) = result else { panic!("{result:?}") };
        assert!(message.starts_with("cannot connect to the mail server 127.0.0.1:1: "), "{message}");
    }
}
