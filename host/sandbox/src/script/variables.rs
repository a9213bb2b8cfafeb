//! What a script may know about its environment variables before an attempt.

use std::collections::BTreeMap;

use super::bindings::exports::jobq::engine::script::Variable;
use super::language::Language;
use crate::grants::Grants;

/// The environment variables of a job type, without the values of its secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Variables(BTreeMap<String, Option<String>>);

impl Variables {
    /// Combines a type's `env` with the names of its `secrets`.
    pub fn new<'a>(env: &BTreeMap<String, String>, secrets: impl IntoIterator<Item = &'a str>) -> Self {
        let plain = env.iter().map(|(name, value)| (name.clone(), Some(value.clone())));
        let secrets = secrets.into_iter().map(|name| (name.to_owned(), None));
        Self(plain.chain(secrets).collect())
    }

    /// Returns the variables that `grants` give to an attempt.
    pub fn of(grants: &Grants) -> Self {
        Self::new(&grants.env, grants.secrets.names())
    }

    /// Removes the values that top-level code in `language` may read only in an attempt.
    pub(crate) fn visible_to(mut self, language: &Language) -> Self {
        for (name, value) in &mut self.0 {
            if !(language.is_visible)(name) {
                *value = None;
            }
        }
        self
    }

    pub(super) fn to_list(&self) -> Vec<Variable> {
        self.0.iter().map(|(name, value)| Variable { name: name.clone(), value: value.clone() }).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_visible_variable_that_is_no_secret_keeps_its_value() {
        let javascript = Language::of("a.js").unwrap();
        let env = BTreeMap::from([("NODE_ENV".to_owned(), "test".to_owned()), ("URL".to_owned(), "x".to_owned())]);
        let values = |variables: Variables| variables.visible_to(javascript).0.into_values().collect::<Vec<_>>();
        assert_eq!(values(Variables::new(&env, ["KEY"])), [None, Some("test".to_owned()), None]);
        assert_eq!(values(Variables::new(&BTreeMap::new(), ["NODE_ENV"])), [None]);
    }
}
