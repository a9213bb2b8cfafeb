//! Merges the options of a URL with libpq's environment variables, and checks their values.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::error::PostgresUrlError;
use super::options::{OPTIONS, SSL_MODES, Support};
use super::syntax::Parts;

/// The connection options that are set, keyed by their names in [`OPTIONS`].
pub(super) struct Settings(BTreeMap<&'static str, Setting>);

struct Setting {
    /// The option or the variable that has set it.
    source: &'static str,
    value: String,
}

impl Settings {
    /// A later option of the URL replaces an earlier one, and any option replaces its variable, even if it is empty.
    pub(super) fn gather(url: &Parts, variable: impl Fn(&str) -> Option<String>) -> Result<Self, PostgresUrlError> {
        let mut settings = Self(BTreeMap::new());
        for &(option, name, _) in OPTIONS {
            if let Some(name) = name
                && url.options.iter().all(|(given, _)| given != option)
                && let Some(value) = variable(name)
            {
                settings.set(option, name, &value);
            }
        }
        if !settings.is_set("sslmode")
            && let Some(value) = variable("PGREQUIRESSL")
        {
            settings.apply_requiressl("PGREQUIRESSL", &value)?;
        }
        for (name, value) in &url.options {
            match name.as_str() {
                "ssl" => settings.apply_ssl(value)?,
                "requiressl" => settings.apply_requiressl("requiressl", value)?,
                // Prisma's default schema and the size of its own pool don't concern the queue.
                "schema" if value == "public" => {}
                "connection_limit" | "pool_timeout" => {}
                "schema" => return Err(PostgresUrlError::Schema),
                _ => {
                    let known = OPTIONS.iter().find(|(option, ..)| option == name);
                    let &(option, ..) = known.ok_or_else(|| unknown_option(url, name))?;
                    settings.set(option, option, value);
                }
            }
        }
        settings.check()?;
        Ok(settings)
    }

    fn set(&mut self, option: &'static str, source: &'static str, value: &str) {
        self.0.insert(option, Setting { source, value: value.to_owned() });
    }

    /// libpq takes JDBC's `ssl=true`. asyncpg's URLs have the values of `sslmode` here.
    fn apply_ssl(&mut self, value: &str) -> Result<(), PostgresUrlError> {
        match value {
            "true" => self.require_tls("ssl"),
            _ if SSL_MODES.contains(&value) => self.set("sslmode", "ssl", value),
            _ => return Err(invalid("ssl", "true; use sslmode for anything else")),
        }
        Ok(())
    }

    fn apply_requiressl(&mut self, source: &'static str, value: &str) -> Result<(), PostgresUrlError> {
        match value {
            "1" => self.require_tls(source),
            "0" => {}
            _ => return Err(invalid(source, "0 or 1")),
        }
        Ok(())
    }

    /// Unlike libpq, keeps a mode that verifies the server, because asking for TLS isn't asking for less.
    fn require_tls(&mut self, source: &'static str) {
        if !matches!(self.get("sslmode"), Some("verify-ca" | "verify-full")) {
            self.set("sslmode", source, "require");
        }
    }

    fn check(&self) -> Result<(), PostgresUrlError> {
        for &(option, _, support) in OPTIONS {
            let Some(Setting { source, value }) = self.0.get(option) else { continue };
            match support {
                Support::Integer if self.integer(option).is_none() => return Err(invalid(source, "a whole number")),
                Support::OneOf(words) if !words.contains(&value.as_str()) => {
                    return Err(invalid(source, &format!("one of {}", words.join(", "))));
                }
                Support::Only(values) if !value.is_empty() && !values.contains(&value.as_str()) => {
                    return Err(PostgresUrlError::Unsupported(source));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Returns whether the option has a value, even an empty one.
    pub(super) fn is_set(&self, option: &str) -> bool {
        self.0.contains_key(option)
    }

    /// Returns the option's value, unless it is missing or empty.
    pub(super) fn get(&self, option: &str) -> Option<&str> {
        self.0.get(option).map(|setting| setting.value.as_str()).filter(|value| !value.is_empty())
    }

    pub(super) fn integer(&self, option: &str) -> Option<i32> {
        self.get(option)?.trim().parse().ok()
    }

    pub(super) fn path(&self, option: &str) -> Option<PathBuf> {
        self.get(option).map(PathBuf::from)
    }

    /// Splits the option's value at its commas. An item may be empty.
    pub(super) fn list(&self, option: &str) -> Vec<&str> {
        self.get(option).map(|value| value.split(',').collect()).unwrap_or_default()
    }

    /// Returns the error for a wrong value of `option`, under the name by which the user has set it.
    pub(super) fn invalid(&self, option: &'static str, expected: &str) -> PostgresUrlError {
        invalid(self.0.get(option).map_or(option, |setting| setting.source), expected)
    }
}

fn invalid(name: &'static str, expected: &str) -> PostgresUrlError {
    PostgresUrlError::Invalid { name, expected: expected.to_owned() }
}

fn unknown_option(url: &Parts, name: &str) -> PostgresUrlError {
    if url.may_have_stray_password {
        return PostgresUrlError::Syntax("the URL has an unknown or malformed option".to_owned());
    }
    PostgresUrlError::UnknownOption(name.to_owned())
}
