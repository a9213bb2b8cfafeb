//! Parses and validates email addresses.
//!
//! Supports the subset of RFC 5322 that is used in practice: `ana@example.com`, `Ana <ana@example.com>`,
//! `"Doe, Jane" <jane@example.com>`.

// The limits of RFC 5321 on an address, its part before the `@`, and each label of its domain, in bytes.
const MAX_ADDRESS: usize = 254;
const MAX_LOCAL: usize = 64;
const MAX_LABEL: usize = 63;

/// An address with an optional display name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Mailbox {
    pub(crate) name: Option<String>,
    pub(crate) address: String,
}

impl Mailbox {
    /// Parses a mailbox. An error, such as "has no `@`", completes a sentence that starts with `text`.
    pub(crate) fn parse(text: &str) -> Result<Mailbox, String> {
        // A line break would let the payload inject a header.
        if text.contains(char::is_control) {
            return Err("contains a line break or another control character".into());
        }
        if has_encoded_word(text) {
            return Err("contains an encoded word (=?…?=); write the name as plain text".into());
        }
        let text = text.trim();
        let (name, address) = match text.strip_suffix('>').and_then(|rest| rest.rsplit_once('<')) {
            Some((name, address)) => (plain_name(name.trim())?, address.trim()),
            None if text.contains(['<', '>']) => return Err("should be written as Name <name@example.com>".into()),
            None => (None, text),
        };
        check(address)?;
        Ok(Mailbox { name, address: address.into() })
    }

    pub(crate) fn domain(&self) -> &str {
        self.address.rsplit_once('@').map_or("", |(_, domain)| domain)
    }
}

/// Whether a mail program may decode part of `text` (RFC 2047) into characters that were never checked.
pub(crate) fn has_encoded_word(text: &str) -> bool {
    text.split_once("=?").is_some_and(|(_, rest)| rest.contains("?="))
}

/// Removes the quotes and escapes from a display name. Returns `None` if the name is blank.
fn plain_name(name: &str) -> Result<Option<String>, String> {
    if name.is_empty() {
        return Ok(None);
    }
    let Some(quoted) = name.strip_prefix('"') else {
        return match name.find(['"', '<', '>', '@', ',', ';']) {
            Some(at) => Err(format!(
                "has `{}` in its name; put the name in quotes, as in \"{}\"",
                &name[at..at + 1],
                r#"\"Doe, Jane\" <jane@example.com>"#
            )),
            None => Ok(Some(name.into())),
        };
    };
    let mut plain = String::new();
    let mut chars = quoted.chars();
    while let Some(c) = chars.next() {
        match c {
            '"' if chars.as_str().is_empty() => {
                return Ok(if plain.trim().is_empty() { None } else { Some(plain) });
            }
            '"' => return Err("has text after the closing quote of its name".into()),
            '\\' => {
                if let Some(escaped) = chars.next() {
                    plain.push(escaped);
                }
            }
            other => plain.push(other),
        }
    }
    Err("has an unclosed quote in its name".into())
}

fn check(address: &str) -> Result<(), String> {
    let Some((local, domain)) = address.rsplit_once('@') else { return Err("has no `@`".into()) };
    if address.contains([',', ';']) {
        return Err("looks like several addresses; write them as a list".into());
    }
    if address.len() > MAX_ADDRESS {
        return Err(format!("is longer than {MAX_ADDRESS} bytes"));
    }
    check_local(local)?;
    check_domain(domain)
}

fn check_local(local: &str) -> Result<(), String> {
    if local.is_empty() {
        return Err("has nothing before the `@`".into());
    }
    if local.len() > MAX_LOCAL {
        return Err(format!("has more than {MAX_LOCAL} bytes before the `@`"));
    }
    if let Some(odd) = local.chars().find(|c| *c != '.' && !is_atext(*c)) {
        return Err(format!("has `{odd}` before the `@`"));
    }
    if local.split('.').any(str::is_empty) {
        return Err("has a misplaced dot before the `@`".into());
    }
    Ok(())
}

fn check_domain(domain: &str) -> Result<(), String> {
    if domain.is_empty() {
        return Err("has nothing after the `@`".into());
    }
    if !domain.is_ascii() {
        return Err(format!("has the domain `{domain}`, which should be written in ASCII (xn--…)"));
    }
    let bad = |wrong: String| Err(format!("has the domain `{domain}`, {wrong}"));
    for label in domain.split('.') {
        if let Some(odd) = label.chars().find(|c| !c.is_ascii_alphanumeric() && *c != '-') {
            return bad(format!("which contains `{odd}`"));
        }
        if label.is_empty() {
            return bad("which has a misplaced dot".into());
        }
        if label.len() > MAX_LABEL {
            return bad(format!("which has a label longer than {MAX_LABEL} bytes"));
        }
        if label.starts_with('-') || label.ends_with('-') {
            return bad("which has a label that begins or ends with `-`".into());
        }
    }
    if !domain.contains('.') && domain != "localhost" {
        return bad("which has no dot".into());
    }
    Ok(())
}

/// Whether RFC 5322 allows this character in an unquoted word.
fn is_atext(c: char) -> bool {
    c.is_ascii_alphanumeric() || "!#$%&'*+-/=?^_`{|}~".contains(c)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(text: &str) -> (Option<String>, String) {
        let Mailbox { name, address } = Mailbox::parse(text).unwrap();
        (name, address)
    }

    #[test]
    fn takes_what_people_write() {
        for (text, name, address) in [
            ("ana@example.com", None, "ana@example.com"),
            (" ana@example.com ", None, "ana@example.com"),
            ("<ana@example.com>", None, "ana@example.com"),
            ("Ana María <ana@example.com>", Some("Ana María"), "ana@example.com"),
            ("\"Doe, Jane\" <jane.doe+x@sub.example.co>", Some("Doe, Jane"), "jane.doe+x@sub.example.co"),
            (r#""Jane \"J\" \\ Doe" <j@xn--bcher-kva.example>"#, Some(r#"Jane "J" \ Doe"#), "j@xn--bcher-kva.example"),
            ("\"\" <ana@example.com>", None, "ana@example.com"),
            ("O'Neil/dept=x@localhost", None, "O'Neil/dept=x@localhost"),
        ] {
            assert_eq!(names(text), (name.map(String::from), address.into()), "{text}");
        }
    }

    #[test]
    fn says_why_an_address_is_invalid() {
        let long = format!("{}@example.com", "a".repeat(65));
        let longer = format!("a@{}com", "a23456789.".repeat(26));
        for (text, wrong) in [
            ("", "has no `@`"),
            ("ana", "has no `@`"),
            ("@example.com", "has nothing before the `@`"),
            ("ana@", "has nothing after the `@`"),
            ("ana@@example.com", "has `@` before the `@`"),
            ("an a@example.com", "has ` ` before the `@`"),
            ("aña@example.com", "has `ñ` before the `@`"),
            ("ana..b@example.com", "has a misplaced dot before the `@`"),
            (".ana@example.com", "has a misplaced dot before the `@`"),
            ("ana@example", "has the domain `example`, which has no dot"),
            ("ana@example..com", "has the domain `example..com`, which has a misplaced dot"),
            ("ana@example.com.", "has the domain `example.com.`, which has a misplaced dot"),
            ("ana@exa_mple.com", "has the domain `exa_mple.com`, which contains `_`"),
            ("ana@[10.0.0.1]", "has the domain `[10.0.0.1]`, which contains `[`"),
            ("ana@-example.com", "has the domain `-example.com`, which has a label that begins or ends with `-`"),
            ("ana@bücher.example", "has the domain `bücher.example`, which should be written in ASCII (xn--…)"),
            ("ana@example.com, bob@example.com", "looks like several addresses; write them as a list"),
            ("Ana <ana@example.com", "should be written as Name <name@example.com>"),
            ("ana@example.com\r\nBcc: all@example.com", "contains a line break or another control character"),
            ("ana\n <ana@example.com>", "contains a line break or another control character"),
            ("=?utf-8?q?=0D=0A?= <a@example.com>", "contains an encoded word (=?…?=); write the name as plain text"),
            ("ana@example.com\0", "contains a line break or another control character"),
            ("\"Ana <ana@example.com>", "has an unclosed quote in its name"),
            ("\"Ana\" x <ana@example.com>", "has text after the closing quote of its name"),
            (&long, "has more than 64 bytes before the `@`"),
            (&longer, "is longer than 254 bytes"),
        ] {
            assert_eq!(Mailbox::parse(text), Err(wrong.into()), "{text}");
        }
        let comma = Mailbox::parse("Doe, Jane <jane@example.com>").unwrap_err();
        assert!(comma.starts_with("has `,` in its name; put the name in quotes"), "{comma}");
    }
}
