//! Values that only the guest may read. The host replaces each secret in the guest's logs and errors with its
//! name, and withholds a result that has one.
//!
//! This prevents accidental leaks into logs and results. A guest that encodes a secret, or prints half of it, leaks it.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use tokio::runtime::{Handle, RuntimeFlavor};

use super::spellings::{Extent, Spelling, spellings_of};

/// The maximum length of a secret, in bytes.
pub const MAX_SECRET_LEN: usize = 8 << 10;

/// The number of bytes of a long text to search before yielding to other tasks.
const SLICE: usize = 64 << 10;

/// A search is slow if the bytes of its text, times the number of spellings, are more than this.
const SLOW_SEARCH: usize = 16 << 20;

/// Directives for tracing's `Targets` that a program must apply on top of its own log filter.
///
/// These libraries log on a guest's behalf. The guest could flood the log through them, and their lines can contain the
/// guest's secrets.
pub const LOG_BOUNDS: [&str; 3] = ["wasmtime_wasi=off", "wiggle=off", "h2=off"];

/// A value that `Debug` doesn't show.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(Arc<str>);

impl Secret {
    /// Wraps `value`.
    pub fn new(value: &str) -> Self {
        Self(value.into())
    }

    pub(crate) fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[secret]")
    }
}

/// The secrets of a job type, by variable name. Cheap to clone, and free if there are none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Secrets(Option<Arc<Known>>);

#[derive(PartialEq, Eq)]
struct Known {
    values: BTreeMap<String, Secret>,
    /// Every text that redaction replaces, sorted so that the longest is replaced first.
    spellings: Vec<Spelling>,
}

impl Secrets {
    /// Returns whether there are no secrets.
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Returns the names of the variables.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.values().map(|(name, _)| name)
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = (&str, &Secret)> {
        self.0.iter().flat_map(|known| known.values.iter().map(|(name, value)| (name.as_str(), value)))
    }

    /// Returns the name of a secret that occurs in `text`, if any does, or any of its lines.
    pub(crate) fn found_in(&self, text: &str) -> Option<&str> {
        self.find(text, Extent::Part)
    }

    /// Returns the name of a secret that occurs in `text`, if any does. A long text is searched in slices, yielding
    /// after each, so that the attempt's timeout can interrupt the search.
    pub(crate) async fn found_in_long(&self, mut text: &str) -> Option<&str> {
        let window = SLICE + self.longest();
        while !self.is_empty() && text.len() > window {
            if let Some(name) = self.found_in(&text[..text.ceil_char_boundary(window)]) {
                return Some(name);
            }
            text = &text[text.floor_char_boundary(SLICE)..];
            tokio::task::yield_now().await;
        }
        self.found_in(text)
    }

    /// Redacts `text` and truncates it to `max_len` bytes. Also returns the number of bytes that were cut off.
    ///
    /// The cost depends on `max_len`, not on the length of the text, which a guest controls.
    pub(crate) fn redact_truncated(&self, mut text: String, max_len: usize) -> (String, usize) {
        let reaches_limit = text.len() >= max_len;
        // Search past `max_len`, so that a secret which straddles the cut is still recognized.
        let unsearched = text.len() - text.floor_char_boundary(max_len.saturating_add(self.longest()));
        text.truncate(text.len() - unsearched);
        let mut text = self.redact(text);

        // The truncation above may have cut through a secret, and so may a guest that knows the limit. Redaction
        // doesn't recognise the prefix that is left, so drop it.
        let partial = if reaches_limit { self.partial_at_end_of(text.as_bytes()) } else { 0 };
        let kept = text.floor_char_boundary(max_len.min(text.len() - partial));
        let cut = unsearched + text.len() - kept;
        text.truncate(kept);
        text.shrink_to_fit();
        (text, cut)
    }

    /// Replaces each secret in `text` with `[secret NAME]`.
    pub fn redact(&self, text: String) -> String {
        let Some(known) = &self.0 else { return text };
        known.search(&text, || known.redact(&text)).unwrap_or(text)
    }

    /// Like [`redact`](Self::redact), for bytes that may not be text.
    pub(crate) fn redact_bytes(&self, bytes: Vec<u8>) -> Vec<u8> {
        if self.is_empty() {
            return bytes;
        }
        let mut redacted = Vec::with_capacity(bytes.len());
        for chunk in bytes.utf8_chunks() {
            redacted.extend(self.redact(chunk.valid().to_owned()).bytes());
            redacted.extend(chunk.invalid());
        }
        redacted
    }

    /// Returns the name of a secret that `result` contains as a whole. A result is never rewritten, because its reader
    /// would take that for the handler's, so such a result has to be withheld.
    pub fn whole_in(&self, result: &str) -> Option<&str> {
        self.find(result, Extent::Whole)
    }

    fn find(&self, text: &str, at_least: Extent) -> Option<&str> {
        let known = self.0.as_ref()?;
        let mut spellings = known.spellings.iter().filter(|spelling| spelling.extent >= at_least);
        let found = known.search(text, || spellings.find(|spelling| text.contains(&spelling.text)));
        found.map(|spelling| spelling.name.as_str())
    }

    /// How many bytes at the end of `text` could be the beginning of a secret.
    pub(crate) fn partial_at_end_of(&self, text: &[u8]) -> usize {
        let spellings = self.0.iter().flat_map(|known| &known.spellings);
        spellings.map(|spelling| longest_prefix_at_end(spelling.text.as_bytes(), text)).max().unwrap_or(0)
    }

    /// Returns the length in bytes of the longest secret in any of its escaped forms, or 0 if there are no secrets.
    pub(crate) fn longest(&self) -> usize {
        self.0.iter().flat_map(|known| &known.spellings).map(|spelling| spelling.text.len()).max().unwrap_or(0)
    }
}

impl Known {
    /// Runs a `search` through `text`. If that is slow, the runtime's other tasks move to another thread.
    fn search<T>(&self, text: &str, search: impl FnOnce() -> T) -> T {
        let is_slow = text.len().saturating_mul(self.spellings.len()) > SLOW_SEARCH;
        if is_slow && Handle::try_current().is_ok_and(|it| it.runtime_flavor() == RuntimeFlavor::MultiThread) {
            return tokio::task::block_in_place(search);
        }
        search()
    }

    /// Blanks out every secret first, and inserts the names last. A name may contain another secret, so searching the
    /// inserted names too could make the text grow exponentially.
    ///
    /// Returns `None` if `text` has no secret.
    fn redact(&self, text: &str) -> Option<String> {
        let mut blanked = Cow::Borrowed(text);
        let mut found = BTreeMap::new();
        for spelling in &self.spellings {
            if blanked.contains(&spelling.text) {
                found.extend(blanked.match_indices(&spelling.text).map(|(start, _)| (start, spelling)));
                blanked = Cow::Owned(blanked.replace(&spelling.text, &"\0".repeat(spelling.text.len())));
            }
        }
        if found.is_empty() {
            return None;
        }

        let mut redacted = String::new();
        let mut end = 0;
        for (start, spelling) in found {
            redacted.push_str(&blanked[end.min(start)..start]);
            redacted.push_str(&format!("[secret {}]", spelling.name));
            end = end.max(start + spelling.text.len());
        }
        Some(redacted + &blanked[end..])
    }
}

impl FromIterator<(String, Secret)> for Secrets {
    fn from_iter<I: IntoIterator<Item = (String, Secret)>>(secrets: I) -> Self {
        let values: BTreeMap<String, Secret> = secrets.into_iter().collect();
        if values.is_empty() {
            return Self(None);
        }
        let mut spellings: Vec<Spelling> =
            values.iter().flat_map(|(name, value)| spellings_of(name, value.reveal())).collect();
        spellings.sort_by_key(|spelling| std::cmp::Reverse(spelling.text.len()));
        Self(Some(Arc::new(Known { values, spellings })))
    }
}

impl fmt::Debug for Known {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(&self.values).finish()
    }
}

/// The length of the longest proper prefix of `spelling` that `text` ends with.
fn longest_prefix_at_end(spelling: &[u8], text: &[u8]) -> usize {
    (1..spelling.len().min(text.len() + 1)).rev().find(|&len| text.ends_with(&spelling[..len])).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secrets(value: &str) -> Secrets {
        [("KEY".to_owned(), Secret::new(value))].into_iter().collect()
    }

    #[test]
    fn debug_output_does_not_show_a_secret() {
        let shown = format!("{:?}", secrets("hunter2hunter2"));
        assert!(shown.contains("KEY") && !shown.contains("hunter2"), "{shown}");
    }

    #[test]
    fn a_secret_is_replaced_in_every_json_spelling() {
        let value = "a/b\"c\\d\u{e9}\u{1f600}\n";
        let secrets = secrets(value);
        for text in [
            value.to_owned(),
            serde_json::Value::from(value).to_string(),
            r#"{"k":"a\/b\"c\\d\u00e9\ud83d\ude00\n"}"#.to_owned(),
            r#"{"k":"a/b\"c\\d\u00e9\ud83d\ude00\n"}"#.to_owned(),
            r#"{"k":"a/b\"c\\d\u00E9\uD83D\uDE00\n"}"#.to_owned(),
        ] {
            let redacted = secrets.redact(format!("<{text}>"));
            assert!(
                redacted.contains("[secret KEY]") && !redacted.contains("a/b") && !redacted.contains("a\\/b"),
                "{redacted}"
            );
        }
    }

    #[test]
    fn a_secret_is_replaced_in_json_that_is_a_string_inside_json() {
        let value = "a/b\"c&\u{e9}-long";
        let secrets = secrets(value);
        for body in [r#"{"k":"a/b\"c&é-long"}"#, r#"{"k":"a\/b\"c&\u00e9-long"}"#, r#"{"k":"a/b\"c\u0026é-long"}"#] {
            let logged = serde_json::json!({ "body": body }).to_string();
            assert_eq!(secrets.redact(logged), r#"{"body":"{\"k\":\"[secret KEY]\"}"}"#);
        }
        // PHP escapes slashes both times.
        assert_eq!(secrets.redact(r#"a\\\/b\\\"c&\\u00e9-long"#.into()), "[secret KEY]");
    }

    #[test]
    fn a_secret_is_replaced_in_html_safe_json_and_as_a_host_name() {
        let secrets = secrets("P&ss<word>+1");
        assert_eq!(secrets.redact(r"{\u0026} P\u0026ss\u003cword\u003e+1".into()), r"{\u0026} [secret KEY]");
        assert_eq!(secrets.redact("http://p&ss<word>+1.example".into()), "http://[secret KEY].example");
    }

    #[test]
    fn each_line_of_a_multi_line_secret_is_replaced() {
        let secrets = secrets("-----BEGIN KEY-----\nAAAABBBBCCCC\nx\n-----END KEY-----");
        assert_eq!(secrets.redact("read AAAABBBBCCCC and x".into()), "read [secret KEY] and x");
    }

    #[test]
    fn the_longest_secret_is_replaced_first() {
        let secrets: Secrets = [("SHORT", "password"), ("LONG", "password-and-more")]
            .map(|(name, value)| (name.to_owned(), Secret::new(value)))
            .into_iter()
            .collect();
        assert_eq!(secrets.redact("password-and-more password".into()), "[secret LONG] [secret SHORT]");
    }

    #[test]
    fn the_name_of_a_secret_is_not_redacted_again() {
        let secrets: Secrets = [("A_password_password", "a longer one"), ("B", "password")]
            .map(|(name, value)| (name.to_owned(), Secret::new(value)))
            .into_iter()
            .collect();
        assert_eq!(secrets.redact("a longer one, password".into()), "[secret A_password_password], [secret B]");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn a_slow_search_leaves_the_runtime_to_other_tasks() {
        let searching = tokio::spawn(async {
            let (sender, receiver) = std::sync::mpsc::channel();
            tokio::spawn(async move { sender.send(()) });
            secrets("hunter2hunter2")
                .0
                .unwrap()
                .search(&"x".repeat(SLOW_SEARCH + 1), || receiver.recv_timeout(std::time::Duration::from_secs(60)))
        });
        searching.await.unwrap().unwrap();
    }

    #[test]
    fn the_beginning_of_a_secret_at_the_end_is_found() {
        let secrets = secrets("hunter2hunter2");
        for (text, len) in [("a hunter2", 7), ("a hunter2h", 8), ("a", 0), ("", 0), ("hunter2hunter2", 7), ("x h", 1)] {
            assert_eq!(secrets.partial_at_end_of(text.as_bytes()), len, "{text}");
        }
    }

    #[test]
    fn no_cut_reveals_part_of_a_secret() {
        let value = "Z".repeat(40);
        let secrets = secrets(&value);
        let text = format!("é{value}é").repeat(8);
        let whole = secrets.redact(text.clone());
        for max_len in 0..=text.len() {
            let (kept, cut) = secrets.redact_truncated(text.clone(), max_len);
            assert!(kept.len() <= max_len && whole.starts_with(&kept), "{max_len}: {kept}");
            assert_eq!(cut == 0, kept == whole, "{max_len}");
        }
    }

    #[test]
    fn a_guest_that_cuts_at_the_limit_reveals_no_part_of_a_secret() {
        let (kept, _) = secrets("hunter2hunter2").redact_truncated("key: hunter2h".to_owned(), 13);
        assert_eq!(kept, "key: ");
    }

    #[tokio::test]
    async fn a_secret_is_found_across_the_slices_of_a_long_text() {
        let secrets = secrets("hunter2hunter2");
        for start in SLICE - 20..SLICE + 20 {
            let text = format!("{}hunter2hunter2{}", "x".repeat(start), "é".repeat(100));
            assert_eq!(secrets.found_in_long(&text).await, Some("KEY"), "{start}");
        }
        assert_eq!(secrets.found_in_long(&"é".repeat(3 * SLICE)).await, None);
    }

    #[test]
    fn a_search_through_a_long_text_yields() {
        let secrets = secrets("hunter2hunter2");
        let text = "x".repeat(2 * SLICE);
        let search = std::pin::pin!(secrets.found_in_long(&text));
        assert!(search.poll(&mut std::task::Context::from_waker(std::task::Waker::noop())).is_pending());
    }

    #[test]
    fn without_secrets_nothing_changes() {
        let none = Secrets::default();
        assert!(none.is_empty() && [].into_iter().collect::<Secrets>().is_empty());
        assert_eq!(none.redact("text".into()), "text");
    }

    #[test]
    fn percent_encoded_secrets_are_redacted() {
        let secrets: Secrets = [("KEY".to_owned(), Secret::new("Ab/c+d=e f~*é"))].into_iter().collect();
        for (encoder, encoded) in [
            ("quote", "Ab/c%2Bd%3De%20f~%2A%C3%A9"),
            ("quote_plus", "Ab%2Fc%2Bd%3De+f~%2A%C3%A9"),
            ("encodeURIComponent", "Ab%2Fc%2Bd%3De%20f~*%C3%A9"),
            ("encodeURI", "Ab/c+d=e%20f~*%C3%A9"),
            ("URLSearchParams", "Ab%2Fc%2Bd%3De+f%7E*%C3%A9"),
            ("lower case", "Ab%2fc%2bd%3de+f~%2a%c3%a9"),
        ] {
            assert_eq!(secrets.redact(format!("?key={encoded}&x")), "?key=[secret KEY]&x", "{encoder}");
        }
    }
}
