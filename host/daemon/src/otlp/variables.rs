//! Reads variables by the rules of OpenTelemetry's specification.
//!
//! An empty variable is unset. A boolean, an enum or a number that is invalid gets a warning, and is then unset too.
//! Where a method takes several names, the most specific comes first, and the first that is set wins.

use std::collections::HashMap;
use std::env;
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

use percent_encoding::percent_decode_str;

/// The longest duration that the specification asks for, which is almost 25 days.
const MAX_MILLIS: u64 = (1 << 31) - 1;

pub(super) struct Variables(HashMap<String, String>);

/// A variable that is set.
#[derive(Clone, Copy)]
pub(super) struct Variable<'a> {
    pub(super) name: &'static str,
    pub(super) value: &'a str,
}

impl Variables {
    pub(super) fn of_environment() -> Self {
        Self::new(env::vars_os().map(|(name, value)| (name.display().to_string(), value.display().to_string())))
    }

    pub(super) fn new(variables: impl IntoIterator<Item = (String, String)>) -> Self {
        Self(variables.into_iter().filter(|(name, value)| name.starts_with("OTEL_") && !value.is_empty()).collect())
    }

    pub(super) fn get(&self, names: &[&'static str]) -> Option<Variable<'_>> {
        self.all(names).next()
    }

    /// Returns the meaning of an enum's value, in any case.
    pub(super) fn choice<T: Clone>(&self, names: &[&'static str], choices: &[(&str, T)]) -> Option<T> {
        self.all(names).find_map(|variable| variable.choice(choices))
    }

    /// Returns the meanings of the values in a comma-separated list.
    pub(super) fn choices<T: Clone>(&self, name: &'static str, choices: &[(&str, T)]) -> Vec<T> {
        let Some(list) = self.get(&[name]) else { return Vec::new() };
        list.items().filter_map(|value| Variable { name, value }.choice(choices)).collect()
    }

    pub(super) fn is_true(&self, name: &'static str) -> bool {
        self.choice(&[name], &[("true", true), ("false", false)]).unwrap_or(false)
    }

    pub(super) fn number<T>(&self, names: &[&'static str], range: RangeInclusive<T>) -> Option<T>
    where
        T: FromStr + PartialOrd + Display,
    {
        self.all(names).find_map(|variable| variable.number(&range, "a number"))
    }

    pub(super) fn duration(&self, names: &[&'static str]) -> Option<Duration> {
        let millis = self.all(names).find_map(|variable| variable.number(&(0..=MAX_MILLIS), "whole milliseconds"));
        millis.map(Duration::from_millis)
    }

    /// Like [`duration`](Self::duration), but zero means no limit.
    pub(super) fn timeout(&self, names: &[&'static str]) -> Option<Duration> {
        self.duration(names).map(|timeout| if timeout.is_zero() { Duration::MAX } else { timeout })
    }

    fn all(&self, names: &[&'static str]) -> impl Iterator<Item = Variable<'_>> {
        names.iter().filter_map(|&name| Some(Variable { name, value: self.0.get(name)? }))
    }
}

impl<'a> Variable<'a> {
    /// Decodes a list such as `a=1, b=two%20words`. Returns `None` if any of it is malformed.
    pub(super) fn pairs(self) -> Option<Vec<(String, String)>> {
        let decode = |text: &str| Some(percent_decode_str(text.trim()).decode_utf8().ok()?.into_owned());
        let pair = |item: &str| {
            let (key, value) = item.split_once('=')?;
            if key.is_empty() { None } else { Some((decode(key)?, decode(value)?)) }
        };
        self.items().map(pair).collect()
    }

    fn items(self) -> impl Iterator<Item = &'a str> {
        self.value.split(',').map(str::trim).filter(|item| !item.is_empty())
    }

    fn choice<T: Clone>(self, choices: &[(&str, T)]) -> Option<T> {
        let found = choices.iter().find(|(text, _)| text.eq_ignore_ascii_case(self.value));
        if found.is_none() {
            let known: Vec<_> = choices.iter().map(|(text, _)| format!("`{text}`")).collect();
            self.warn(&format!("one of {}", known.join(", ")));
        }
        found.map(|(_, meaning)| meaning.clone())
    }

    fn number<T: FromStr + PartialOrd + Display>(self, range: &RangeInclusive<T>, what: &str) -> Option<T> {
        let number = self.value.parse().ok().filter(|number| range.contains(number));
        if number.is_none() {
            self.warn(&format!("{what} from {} to {}", range.start(), range.end()));
        }
        number
    }

    /// Logs that the value is ignored.
    pub(super) fn warn(self, expected: &str) {
        tracing::warn!("ignoring {:?} in {}: expected {expected}", self.value, self.name);
    }
}
