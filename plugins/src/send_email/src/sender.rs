//! Chooses the sender. Permission to enqueue a job must not allow sending from arbitrary addresses.

use jobq_guest::{Result, retry};

use crate::address::Mailbox;

/// Returns the `requested` sender, or else MAIL_FROM. Variables are read through `variable`.
///
/// A payload may use the address of MAIL_FROM, and those in MAIL_SENDERS: addresses or `@domain`, separated by commas.
/// Errors are retries, because the settings can fix them, and don't repeat the variables, which may be secret.
pub(crate) fn choose(
    requested: Option<&Mailbox>,
    variable: impl Fn(&str) -> Option<String>,
    job_type: &str,
) -> Result<Mailbox> {
    let fix =
        |problem: &str, setting: &str| retry(format!("{problem}; add {setting} to `env` under [jobs.{job_type}]"));
    let example = r#"MAIL_FROM = "noreply@example.com""#;
    let default = variable("MAIL_FROM").ok_or_else(|| fix("the variable MAIL_FROM is missing", example))?;
    let default = Mailbox::parse(&default).map_err(|wrong| fix(&format!("the variable MAIL_FROM {wrong}"), example))?;
    let Some(requested) = requested else { return Ok(default) };

    let senders = variable("MAIL_SENDERS").unwrap_or_default();
    let allows = |entry: &str| match entry.strip_prefix('@') {
        Some(domain) => domain.eq_ignore_ascii_case(requested.domain()),
        None => entry.eq_ignore_ascii_case(&requested.address),
    };
    if allows(&default.address) || senders.split(',').map(str::trim).any(allows) {
        return Ok(requested.clone());
    }
    let address = &requested.address;
    Err(fix(&format!("`from` is {address}, which is not an allowed sender"), &format!("MAIL_SENDERS = {address:?}")))
}

#[cfg(test)]
mod tests {
    use jobq_guest::Error;

    use super::*;

    fn sender(requested: &str, variables: &[(&str, &str)]) -> Result<Mailbox> {
        let variable = |name: &str| variables.iter().find(|(own, _)| *own == name).map(|(_, value)| (*value).into());
        choose(Some(&Mailbox::parse(requested).unwrap()), variable, "mail")
    }

    #[test]
    fn a_payload_may_choose_only_the_configured_senders() {
        let variables = [("MAIL_FROM", "Shop <shop@a.example>"), ("MAIL_SENDERS", "help@a.example, @b.example")];
        for allowed in ["Ana <shop@a.example>", "Help@A.example", "anybody@b.example"] {
            assert_eq!(sender(allowed, &variables), Ok(Mailbox::parse(allowed).unwrap()));
        }
        for other in ["ceo@a.example", "a@sub.b.example", "a@b.example.org", r#""help@a.example" <a@c.example>"#] {
            assert!(sender(other, &variables).is_err(), "{other}");
        }
        let message = "`from` is help@a.example, which is not an allowed sender; \
                       add MAIL_SENDERS = \"help@a.example\" to `env` under [jobs.mail]";
        assert_eq!(sender("help@a.example", &variables[..1]), Err(Error::Retry(message.into())));
    }

    #[test]
    fn a_missing_or_invalid_default_is_retried() {
        for (variables, expected) in
            [(&[][..], "MAIL_FROM is missing"), (&[("MAIL_FROM", "x")], "MAIL_FROM has no `@`")]
        {
            let result = sender("a@a.example", variables);
            assert!(matches!(&result, Err(Error::Retry(message)) if message.contains(expected)), "{result:?}");
        }
    }
}
