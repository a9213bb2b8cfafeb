//! The ways in which a secret, or a part of it, may be written.
//!
//! The SDKs' workers look for the same texts, so all three implementations are tested against
//! `tests/support/redaction.json`.

use std::collections::BTreeMap;

use percent_encoding::percent_decode_str;

/// The minimum length of a secret, in bytes. Shorter values would match unrelated text and be redacted there.
pub const MIN_SECRET_LEN: usize = 8;

/// The minimum length of a URL's password that is redacted, in bytes.
const MIN_PASSWORD_LEN: usize = 4;

/// The punctuation that each common URL encoder leaves unescaped. In order: an encoder that escapes everything, PHP's
/// `urlencode`, RFC 3986, Python's `quote`, HTML forms, `encodeURIComponent`, Go's `PathEscape`, and `encodeURI`.
const UNESCAPED_IN_URLS: [&str; 8] =
    ["", "-_.", "-_.~", "-_.~/", "-_.*", "-_.~!*'()", "-_.~$&+=:@", "-_.~!*'();,/?:@&=+$#"];

/// The punctuation that a URL parser leaves unescaped in a password. It includes `%`, so escapes stay as they are.
const UNESCAPED_IN_PASSWORDS: &str = "!$%&'()*+,-._~";

/// One way a secret may be written, and the name that replaces it.
#[derive(PartialEq, Eq)]
pub(super) struct Spelling {
    pub(super) text: String,
    pub(super) name: String,
    pub(super) extent: Extent,
}

/// How much of a secret a spelling has. The less it has, the more likely it occurs in innocent text.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Extent {
    /// The password of a URL, which may be an ordinary word.
    Password,
    /// One line, because stderr is logged line by line. Also the secret in lower case, as in a parsed host name.
    Part,
    /// All of it, or a line of a private key, which no innocent text has.
    Whole,
}

pub(super) fn spellings_of(name: &str, value: &str) -> Vec<Spelling> {
    let mut parts = Vec::new();
    let mut wholes = vec![value.to_owned()];
    for written in passwords_in(value) {
        let parsed = in_url(written, UNESCAPED_IN_PASSWORDS, |byte| format!("%{byte:02X}"));
        wholes.push(value.replace(written, &parsed));
        let forms = [written.to_owned(), percent_decode_str(written).decode_utf8_lossy().into_owned(), parsed];
        parts.extend(forms.into_iter().filter(|it| it.len() >= MIN_PASSWORD_LEN).map(|it| (it, Extent::Password)));
    }
    parts.extend(lines_of(value).map(|line| (line.to_owned(), Extent::Part)));
    wholes.extend(private_keys_in(value).flat_map(lines_of).map(str::to_owned));
    parts.extend(wholes.into_iter().map(|whole| (whole, Extent::Whole)));

    // A text that is inserted again replaces one with less of the secret.
    let mut texts = BTreeMap::new();
    for (plain, extent) in parts {
        texts.insert(plain.to_ascii_lowercase(), extent.min(Extent::Part));
        texts.extend(escaped_as_json(&plain).into_iter().map(|text| (text, extent)));
        texts.insert(plain, extent);
    }
    for unescaped in UNESCAPED_IN_URLS {
        let upper = in_url(value, unescaped, |byte| format!("%{byte:02X}"));
        let lower = in_url(value, unescaped, |byte| format!("%{byte:02x}"));
        let encoded = [upper.replace("%20", "+"), lower.replace("%20", "+"), upper, lower];
        texts.extend(encoded.map(|text| (text, Extent::Whole)));
    }
    texts.into_iter().map(|(text, extent)| Spelling { text, name: name.to_owned(), extent }).collect()
}

fn lines_of(text: &str) -> impl Iterator<Item = &str> {
    text.lines().map(str::trim).filter(|line| line.len() >= MIN_SECRET_LEN && !is_pem_boundary(line))
}

/// Returns the text between the boundaries of each private key in PEM.
fn private_keys_in(value: &str) -> impl Iterator<Item = &str> {
    let blocks = value.split("-----BEGIN ").skip(1).filter_map(|block| block.split_once("-----"));
    blocks.filter(|(label, _)| label.contains("PRIVATE KEY")).filter_map(|(_, rest)| rest.split("-----END ").next())
}

/// Every key and certificate of a kind has the same two.
fn is_pem_boundary(line: &str) -> bool {
    (line.starts_with("-----BEGIN ") || line.starts_with("-----END ")) && line.ends_with("-----")
}

/// Returns the passwords in `value` if it is a URL. A URL parser would refuse or rewrite the URLs of many drivers,
/// such as those with several hosts.
fn passwords_in(value: &str) -> Vec<&str> {
    let is_scheme = |text: &str| {
        text.starts_with(|c: char| c.is_ascii_alphabetic())
            && text.chars().all(|c| c.is_ascii_alphanumeric() || "+.:-".contains(c))
    };
    let Some((_, rest)) = value.trim().split_once("://").filter(|(scheme, _)| is_scheme(scheme)) else {
        return Vec::new();
    };
    let rest = rest.split('#').next().unwrap_or_default();
    let (before_query, query) = rest.split_once('?').unwrap_or((rest, ""));
    let authority = before_query.split('/').next().unwrap_or_default();
    let of_user = authority.rsplit_once('@').and_then(|(user, _)| Some(user.split_once(':')?.1));
    let written = of_user.into_iter().chain(query.split('&').filter_map(|pair| pair.strip_prefix("password=")));
    written.filter(|password| !password.is_empty()).collect()
}

/// Returns `plain` as JSON encoders escape it, once and twice. JSON is often nested in a JSON string, such as a logged
/// request body.
fn escaped_as_json(plain: &str) -> Vec<String> {
    let json = in_json(plain);
    let mut texts = Vec::new();
    for text in [json.replace('/', "\\/"), for_html(&json), json] {
        let lower = in_ascii(&text, |unit| format!("\\u{unit:04x}"));
        let upper = in_ascii(&text, |unit| format!("\\u{unit:04X}"));
        for text in [text, lower, upper] {
            let nested = in_json(&text);
            texts.extend([nested.replace('/', "\\/"), nested, text]);
        }
    }
    texts
}

fn in_url(text: &str, unescaped: &str, escape: impl Fn(u8) -> String) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || unescaped.as_bytes().contains(&byte);
    text.bytes().map(|byte| if is_plain(byte) { char::from(byte).to_string() } else { escape(byte) }).collect()
}

fn in_json(text: &str) -> String {
    let quoted = serde_json::Value::from(text).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}

/// Escapes `json` like the encoders that produce HTML-safe JSON, such as Go's.
fn for_html(json: &str) -> String {
    json.replace('&', "\\u0026").replace('<', "\\u003c").replace('>', "\\u003e")
}

/// Escapes `json` like the encoders that emit only ASCII. `escape` formats one UTF-16 code unit.
fn in_ascii(json: &str, escape: impl Fn(&mut u16) -> String) -> String {
    let mut text = String::with_capacity(json.len());
    for c in json.chars() {
        if c.is_ascii() {
            text.push(c);
        } else {
            text.extend(c.encode_utf16(&mut [0; 2]).iter_mut().map(&escape));
        }
    }
    text
}
