//! Patterns that match job types, such as `acme.*`.

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use thiserror::Error;

use super::job_type::JobType;
use super::name;

/// One job type, every type that starts with a prefix (`acme.*`), or every type (`*`).
///
/// A prefix ends with a dot, so that the pattern of one customer can't match `acmecorp.mail` by accident.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TypePattern(Arc<str>);

/// The error for an invalid [`TypePattern`].
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("`{0}` is neither a job type nor a pattern: {expected}", expected = TypePattern::EXPECTED)]
pub struct PatternError(String);

impl TypePattern {
    /// A description of valid patterns, for error messages.
    pub const EXPECTED: &'static str = "expected a job type, a prefix such as `acme.*`, or `*`";

    /// A regular expression that matches valid patterns.
    pub const PATTERN: &'static str = r"^([A-Za-z0-9_.-]{1,64}|([A-Za-z0-9_.-]{1,62}\.)?\*)$";

    /// Returns `*`.
    pub fn any() -> Self {
        Self("*".into())
    }

    /// Returns `stem.*`. The caller has checked that this is a valid pattern.
    pub(super) fn under(stem: &str) -> Self {
        Self(format!("{stem}.*").into())
    }

    /// Parses a job type, `PREFIX.*` or `*`.
    ///
    /// # Errors
    ///
    /// Fails for any other text.
    pub fn parse(text: &str) -> Result<Self, PatternError> {
        let is_valid = match text.strip_suffix(".*") {
            Some(stem) => name::is_name(stem) && name::is_name(&format!("{stem}.x")),
            None => text == "*" || name::is_name(text),
        };
        if !is_valid {
            return Err(PatternError(text.chars().take(80).collect()));
        }
        Ok(Self(text.into()))
    }

    /// Returns the pattern as it is written.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the text before the `*`, or `None` if the pattern is a single type.
    pub fn prefix(&self) -> Option<&str> {
        self.0.strip_suffix('*')
    }

    /// Returns whether the pattern matches `name`. If `name` is itself a pattern, this is whether every type that it
    /// matches is matched.
    pub fn matches(&self, name: &str) -> bool {
        match self.prefix() {
            Some(prefix) => name.starts_with(prefix),
            None => *self.0 == *name,
        }
    }

    /// Returns each wildcard pattern that matches `name`, the longest first: `a.b.*`, `a.*` and `*` for `a.b.c`.
    pub fn wildcards_of(name: &str) -> impl Iterator<Item = String> {
        let prefixes = name.rmatch_indices('.').map(|(dot, _)| &name[..=dot]);
        prefixes.chain([""]).map(|prefix| format!("{prefix}*"))
    }

    /// Returns the entry of `map` with the longest wildcard pattern that matches `name`.
    pub fn longest_in<'m, T>(map: &'m BTreeMap<Self, T>, name: &str) -> Option<(&'m Self, &'m T)> {
        if map.is_empty() {
            return None;
        }
        Self::wildcards_of(name).find_map(|pattern| map.get_key_value(pattern.as_str()))
    }

    /// Returns the range, in byte order, that holds the matching job types and no others.
    pub(crate) fn range(&self) -> Range<String> {
        // A space sorts before every character of a job type, and a tilde after.
        match self.prefix() {
            Some(prefix) => prefix.to_owned()..format!("{prefix}~"),
            None => self.0.to_string()..format!("{} ", self.0),
        }
    }
}

impl From<&JobType> for TypePattern {
    fn from(job_type: &JobType) -> Self {
        Self(job_type.as_str().into())
    }
}

impl Borrow<str> for TypePattern {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for TypePattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The job types that match any of some patterns. No type matches two of its patterns.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TypeSet(BTreeSet<TypePattern>);

impl TypeSet {
    /// Returns whether the set includes the job type `name`, or every type that the pattern `name` matches.
    pub fn contains(&self, name: &str) -> bool {
        self.0.iter().any(|pattern| pattern.matches(name))
    }

    /// Returns whether `other` includes every type of this set.
    pub fn is_subset(&self, other: &Self) -> bool {
        self.iter().all(|pattern| other.contains(pattern.as_str()))
    }

    /// Returns the types that are in both sets.
    #[must_use]
    pub fn intersection(&self, other: &Self) -> Self {
        let own = self.iter().filter(|pattern| other.contains(pattern.as_str()));
        let others = other.iter().filter(|pattern| self.contains(pattern.as_str()));
        own.chain(others).cloned().collect()
    }

    /// Returns the patterns, sorted.
    pub fn iter(&self) -> impl Iterator<Item = &TypePattern> {
        self.0.iter()
    }

    /// Returns whether the set has no types.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl FromIterator<TypePattern> for TypeSet {
    /// Collects patterns, leaving out those that a shorter one includes.
    fn from_iter<I: IntoIterator<Item = TypePattern>>(patterns: I) -> Self {
        let all: BTreeSet<TypePattern> = patterns.into_iter().collect();
        let is_included = |pattern: &TypePattern| {
            let mut wider = TypePattern::wildcards_of(pattern.as_str()).filter(|wider| wider != pattern.as_str());
            wider.any(|wider| all.contains(wider.as_str()))
        };
        Self(all.iter().filter(|pattern| !is_included(pattern)).cloned().collect())
    }
}

impl FromIterator<JobType> for TypeSet {
    fn from_iter<I: IntoIterator<Item = JobType>>(types: I) -> Self {
        types.into_iter().map(|job_type| TypePattern::from(&job_type)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(patterns: &[&str]) -> TypeSet {
        patterns.iter().map(|text| TypePattern::parse(text).unwrap()).collect()
    }

    #[test]
    fn a_wildcard_follows_a_dot_or_stands_alone() {
        for text in ["*", "acme.*", "acme.eu.*", "acme"] {
            assert!(TypePattern::parse(text).is_ok(), "{text}");
        }
        for text in ["", ".*", "acme*", "*.mail", "a.*.b", "a.**", &format!("{}.*", "a".repeat(63))] {
            assert!(TypePattern::parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_range_of_a_pattern_holds_exactly_its_types() {
        let names = ["acme", "acme-x", "acme.", "acme.-", "acme.a", "acme.z.z", "acme0", "acmecorp.a", "Acme.a", "z"];
        for pattern in ["*", "acme", "acme.*", "acme.z.*"].map(|text| TypePattern::parse(text).unwrap()) {
            for name in names {
                assert_eq!(pattern.range().contains(&name.to_owned()), pattern.matches(name), "{pattern} {name}");
            }
        }
        assert!(!set(&["acme.*"]).contains("acme") && !set(&["acme.*"]).contains("acmecorp.a"));
    }

    #[test]
    fn the_patterns_of_a_set_do_not_overlap() {
        assert_eq!(set(&["a.b", "a.*", "a.c.*", "b"]), set(&["a.*", "b"]));
        assert_eq!(set(&["a.*", "b", "c"]).intersection(&set(&["a.x.*", "b", "d.*"])), set(&["a.x.*", "b"]));
        assert!(set(&["a.b.*"]).is_subset(&set(&["a.*"])) && !set(&["*"]).is_subset(&set(&["a.*"])));
    }
}
