//! Splits a connection URL into options, as libpq does.
//!
//! The `url` crate refuses libpq's `host:port,host:port`, and reads `+` as a space.

use std::collections::BTreeMap;

use percent_encoding::percent_decode_str;

use super::error::PostgresUrlError;

pub(super) struct Parts {
    /// The URL without its password and options.
    pub(super) shown: String,
    /// The percent-decoded options, keyed by libpq's names. They include `host`, `port`, `user`, `password` and
    /// `dbname`.
    pub(super) options: BTreeMap<String, String>,
    /// Whether the name of an option could be the rest of a password with an unescaped character, and so mustn't be
    /// shown.
    pub(super) may_have_stray_password: bool,
}

impl Parts {
    pub(super) fn of(url: &str) -> Result<Self, PostgresUrlError> {
        let Some((scheme @ ("postgres" | "postgresql"), rest)) = url.split_once("://") else {
            return Err(PostgresUrlError::Scheme);
        };
        let (login, at, rest) = rest.split_once('@').map_or(("", "", rest), |(login, rest)| (login, "@", rest));
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        let (location, query) = rest.split_once('?').unwrap_or((rest, ""));
        let may_have_stray_password = query.contains('@') || decode(query).to_ascii_lowercase().contains("pass");
        let query = query.split('&').filter(|option| !option.is_empty());
        let query = query.map(|option| option.split_once('=').unwrap_or((option, "")));
        let has_password = |text: &str| decode(text).to_ascii_lowercase().contains("password=");
        // Refuse a URL in which part of the password could be mistaken for a user, host or database name. Error
        // messages quote those names, and would leak the password.
        if user.contains(['/', '?', '='])
            || password.split_once('?').is_some_and(|(_, query)| query.contains('='))
            || (password.is_empty() && user.to_ascii_uppercase().contains("%3A"))
            || location.contains(['@', '='])
            || decode(location).split_once('@').is_some_and(|(before, _)| at.is_empty() && before.contains(':'))
            || has_password(location)
            || query.clone().any(|(_, value)| has_password(value))
        {
            return Err(PostgresUrlError::Syntax("the URL is ambiguous".to_owned()));
        }
        let (servers, database) = location.split_once('/').unwrap_or((location, ""));
        let (hosts, ports): (Vec<&str>, Vec<&str>) = servers.split(',').map(host_and_port).unzip();
        let hosts = hosts.join(",");
        let ports = ports.join(",");
        let given = [("user", user), ("password", password), ("host", &hosts), ("port", &ports), ("dbname", database)];
        let given = given.into_iter().filter(|(name, value)| match *name {
            "port" => !value.trim_matches(',').is_empty(),
            _ => !value.is_empty(),
        });
        let options = given.chain(query).map(|(name, value)| (decode(name), decode(value))).collect();
        Ok(Self { shown: format!("{scheme}://{user}{at}{location}"), options, may_have_stray_password })
    }
}

/// Splits `host:port` or `[address]:port`. Either part may be empty.
fn host_and_port(server: &str) -> (&str, &str) {
    match server.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((address, port)) => (address, port.strip_prefix(':').unwrap_or(port)),
        None => server.split_once(':').unwrap_or((server, "")),
    }
}

fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}
