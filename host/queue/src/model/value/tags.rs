//! Tags: name-value pairs that jobs can be filtered by.

use std::collections::BTreeMap;

use serde_json::Value;
use thiserror::Error;

use super::name;

/// Tags of a job, such as `customer` = `42`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tags(BTreeMap<String, String>);

/// The error for an invalid tag.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum TagError {
    /// The name is empty, is too long, or contains invalid characters.
    #[error("`{0}` is not a valid tag name: {expected}", expected = name::EXPECTED)]
    Name(String),
    /// The value is empty, too long, or has a NUL.
    #[error("the value of tag `{0}` is not valid: expected 1 to {max} bytes without NUL", max = Tags::MAX_VALUE)]
    Value(String),
    /// The job already has the maximum number of tags.
    #[error("more than {max} tags", max = Tags::MAX_COUNT)]
    TooMany,
}

impl Tags {
    /// The maximum number of tags per job.
    pub const MAX_COUNT: usize = 32;

    /// The maximum length of a value in bytes.
    pub const MAX_VALUE: usize = 255;

    /// Adds a tag, or replaces its value.
    ///
    /// # Errors
    ///
    /// Fails if the name is invalid, if the value is empty, too long or contains NUL, or if there are too many tags.
    pub fn set(&mut self, name: &str, value: &str) -> Result<(), TagError> {
        Self::check_name(name)?;
        if value.is_empty() || value.len() > Self::MAX_VALUE || value.contains('\0') {
            return Err(TagError::Value(name.to_owned()));
        }
        if self.0.len() >= Self::MAX_COUNT && !self.0.contains_key(name) {
            return Err(TagError::TooMany);
        }
        self.0.insert(name.to_owned(), value.to_owned());
        Ok(())
    }

    /// Adds the tags of the job that enqueues this one, except for jobq's own and those that are already set. Tags that
    /// don't fit are left out. Intended for backends.
    pub fn inherit(&mut self, creator: &Self) {
        for (name, value) in creator.iter().filter(|(name, _)| !name.starts_with("jobq.")) {
            if self.get(name).is_none() {
                _ = self.set(name, value);
            }
        }
    }

    /// Validates a tag name.
    ///
    /// # Errors
    ///
    /// Fails unless the name follows the same rules as a job type.
    pub fn check_name(name: &str) -> Result<(), TagError> {
        if !name::is_name(name) {
            return Err(TagError::Name(name.chars().take(80).collect()));
        }
        Ok(())
    }

    /// Returns the value of a tag.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// Names and values, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Returns whether there are no tags.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the JSON to store in the database, or `None` if there are no tags. Intended for backends.
    pub fn to_json(&self) -> Option<String> {
        if self.is_empty() {
            return None;
        }
        let object = self.iter().map(|(name, value)| (name.to_owned(), Value::from(value))).collect();
        Some(Value::Object(object).to_string())
    }

    /// Reads tags from the database without validating them. A value that isn't a string becomes its JSON text.
    /// Intended for backends.
    pub fn stored(json: &str) -> Self {
        let Ok(Value::Object(object)) = serde_json::from_str(json) else { return Self::default() };
        let text = |value: Value| match value {
            Value::String(text) => text,
            other => other.to_string(),
        };
        Self(object.into_iter().map(|(name, value)| (name, text(value))).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tags_are_checked() {
        let mut tags = Tags::default();
        for (name, value) in [("customer", "42"), ("a.b-c_D", " "), ("url", "http://[::1]:80/?a=\"b\"")] {
            tags.set(name, value).unwrap();
            assert_eq!(tags.get(name), Some(value));
        }
        let long = "x".repeat(Tags::MAX_VALUE + 1);
        for (name, value) in [("", "1"), ("a b", "1"), ("é", "1"), ("a", ""), ("a", "\0"), ("a", &long)] {
            assert!(tags.set(name, value).is_err(), "{name:?} {value:?}");
        }
        let mut full = Tags::default();
        for n in 0..Tags::MAX_COUNT {
            full.set(&n.to_string(), "1").unwrap();
        }
        assert_eq!(full.set("more", "1"), Err(TagError::TooMany));
        full.set("0", "2").unwrap();
    }

    #[test]
    fn tags_survive_their_column() {
        let mut tags = Tags::default();
        assert_eq!(tags.to_json(), None);
        tags.set("b", "\"\\ \n é").unwrap();
        tags.set("a", "1").unwrap();
        assert_eq!(Tags::stored(&tags.to_json().unwrap()), tags);
        let odd = Tags::stored(r#"{"n": 1.50, "o": {"p": []}}"#);
        assert_eq!(odd.iter().collect::<Vec<_>>(), [("n", "1.5"), ("o", r#"{"p":[]}"#)]);
        for nonsense in ["", "[]", "{"] {
            assert!(Tags::stored(nonsense).is_empty());
        }
    }
}
