//! Attachments: files from the granted directory, or Base64 in the payload.

use std::io::Read;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use jobq_guest::{Context, Result, fatal, retry};
use mail_builder::headers::content_type::ContentType;
use mime_guess::Mime;
use mime_guess::mime::{APPLICATION_OCTET_STREAM, CHARSET, MESSAGE, MULTIPART, TEXT};

use crate::address::has_encoded_word;

/// The guest path of the granted directory.
const ATTACHMENTS: &str = "/attachments";

/// The limit on all attachments of a message, in bytes. Few mail servers accept more.
const MAX_TOTAL: usize = 25 << 20;

/// An attachment as the payload describes it.
#[derive(Debug, serde::Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"an object such as {"path": "invoice.pdf"}"#)]
pub(crate) struct Attachment {
    path: Option<String>,
    base64: Option<String>,
    filename: Option<String>,
    content_type: Option<String>,
}

/// An attachment with its content.
pub(crate) struct Loaded {
    pub(crate) filename: String,
    pub(crate) content_type: ContentType<'static>,
    pub(crate) content: Vec<u8>,
}

/// Loads all attachments, or fails: a message is never sent without one of them.
pub(crate) fn load(attachments: &[Attachment], ctx: &Context) -> Result<Vec<Loaded>> {
    let mut loaded = Vec::new();
    let mut remaining = MAX_TOTAL;
    for (index, attachment) in attachments.iter().enumerate() {
        let invalid = |problem: &str| fatal(format!("`attachments[{index}]` {problem}"));
        let content = match (&attachment.path, &attachment.base64) {
            (Some(path), None) => read(path, remaining + 1, ctx)?,
            (None, Some(base64)) => {
                let base64: String = base64.split_ascii_whitespace().collect();
                BASE64_STANDARD.decode(base64).map_err(|error| invalid(&format!("has invalid `base64`: {error}")))?
            }
            _ => return Err(invalid("needs either `path` or `base64`, but not both")),
        };
        remaining = remaining.checked_sub(content.len()).ok_or_else(|| {
            invalid(&format!("exceeds the limit of {} MiB for all attachments; send a link instead", MAX_TOTAL >> 20))
        })?;
        let filename = attachment.filename().map_err(invalid)?;
        let content_type = attachment.content_type(filename, &content).map_err(invalid)?;
        loaded.push(Loaded { filename: filename.into(), content_type, content });
    }
    Ok(loaded)
}

/// Reads at most `limit` bytes of a file.
fn read(path: &str, limit: usize, ctx: &Context) -> Result<Vec<u8>> {
    let file = ctx.dir(ATTACHMENTS)?.read(path)?;
    let mut content = Vec::with_capacity(file.metadata()?.len().min(limit as u64) as usize);
    file.take(limit as u64).read_to_end(&mut content).map_err(|error| retry(format!("{path}: {error}")))?;
    if content.is_empty() {
        return Err(retry(format!("{path}: is empty; retrying in case it is still being written")));
    }
    Ok(content)
}

impl Attachment {
    fn filename(&self) -> std::result::Result<&str, &'static str> {
        let name = self.filename.as_deref().or_else(|| self.path.as_deref()?.rsplit('/').next());
        let is_forbidden = |c: char| c.is_control() || c == '/' || c == '\\';
        if let Some(name) = name
            && (1..=255).contains(&name.len())
            && !name.contains(is_forbidden)
            && !has_encoded_word(name)
        {
            return Ok(name);
        }
        Err("needs a `filename` of 1 to 255 bytes, without slashes, control characters or encoded words")
    }

    fn content_type(&self, filename: &str, content: &[u8]) -> std::result::Result<ContentType<'static>, &'static str> {
        // RFC 2046 forbids Base64 for message/* and multipart/*, so such a file couldn't arrive unchanged.
        let is_discrete = |mime: &Mime| mime.type_() != MESSAGE && mime.type_() != MULTIPART;
        let mime = match &self.content_type {
            Some(text) => match text.parse::<Mime>() {
                Ok(mime) if is_discrete(&mime) && text.is_ascii() && !mime.subtype().as_str().is_empty() => mime,
                _ => {
                    return Err(
                        r#"needs a `content_type` such as "application/pdf", other than message/* and multipart/*"#,
                    );
                }
            },
            None => mime_guess::from_path(filename).first().filter(is_discrete).unwrap_or(APPLICATION_OCTET_STREAM),
        };

        let mut content_type = ContentType::new(mime.essence_str().to_owned());
        for (name, value) in mime.params() {
            content_type = content_type.attribute(name.to_string(), value.to_string());
        }
        if mime.type_() == TEXT && mime.get_param(CHARSET).is_none() && str::from_utf8(content).is_ok() {
            content_type = content_type.attribute("charset", "utf-8");
        }
        Ok(content_type)
    }
}

#[cfg(test)]
mod tests {
    use jobq_guest::Error;
    use jobq_guest::testing::Fake;

    use super::*;

    /// Loads a list of attachments with this crate's directory granted.
    fn filenames(json: &str) -> Result<String> {
        let names = |attachments: Vec<Attachment>, ctx: &Context| {
            Ok(load(&attachments, ctx)?.into_iter().map(|loaded| loaded.filename).collect::<Vec<_>>())
        };
        Fake::new().dir(ATTACHMENTS, env!("CARGO_MANIFEST_DIR")).run(names, json)
    }

    #[test]
    fn a_file_keeps_its_name_unless_it_is_renamed() {
        let json = r#"[{"path": "src/lib.rs"}, {"path": "/attachments/Cargo.toml", "filename": "a.txt"}]"#;
        assert_eq!(filenames(json), Ok(r#"["lib.rs","a.txt"]"#.into()));
    }

    #[test]
    fn an_invalid_attachment_is_fatal() {
        for (attachment, expected) in [
            (r#""a.pdf""#, r#"expected an object such as {"path": "invoice.pdf"}"#),
            (r#"{"filename": "a", "content": "aGk="}"#, "unknown field `content`"),
            (r#"{"filename": "a"}"#, "needs either `path` or `base64`"),
            (r#"{"path": "Cargo.toml", "base64": "aGk="}"#, "but not both"),
            (r#"{"path": "../flaky/Cargo.toml"}"#, "is outside /attachments"),
            (r#"{"path": "/outbox/a.eml"}"#, "is not in /attachments"),
            (r#"{"path": "src"}"#, "is a directory"),
            (r#"{"base64": "aGk="}"#, "needs a `filename`"),
            (r#"{"base64": "aGk", "filename": "a"}"#, "has invalid `base64`"),
            (r#"{"base64": "aGk=", "filename": "=?utf-8?q?..=2Fa?="}"#, "needs a `filename`"),
            (r#"{"base64": "aGk=", "filename": "../a"}"#, "needs a `filename`"),
            (r#"{"base64": "aGk=", "filename": "a\r\nBcc: b@example.com"}"#, "needs a `filename`"),
            (r#"{"path": "Cargo.toml", "content_type": "text/plain\r\nBcc: b@example.com"}"#, "needs a `content_type`"),
            (r#"{"path": "Cargo.toml", "content_type": "text/plain; a=\"\r\nBcc: b\""}"#, "needs a `content_type`"),
            (r#"{"path": "Cargo.toml", "content_type": "text/"}"#, "needs a `content_type`"),
            (r#"{"path": "Cargo.toml", "content_type": "multipart/mixed"}"#, "needs a `content_type`"),
        ] {
            let result = filenames(&format!("[{attachment}]"));
            assert!(matches!(&result, Err(Error::Fatal(message)) if message.contains(expected)), "{result:?}");
        }
    }
}
