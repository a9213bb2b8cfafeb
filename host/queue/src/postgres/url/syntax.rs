//! Splits a connection URL into options, as libpq does.
//!
//! The `url` crate refuses libpq's `host:port,host:port`, and reads `+` as a space.

use percent_encoding::percent_decode_str;

use super::error::PostgresUrlError;

/// libpq's two schemes, and those that Django's and Laravel's URLs add.
const SCHEMES: [&str; 5] = ["postgres", "postgresql", "postgis", "pgsql", "psql"];

pub(super) struct Parts {
    /// The URL without its password and options.
    pub(super) shown: String,
    /// The names and values of the options, percent-decoded and in order. They include `host`, `port`, `user`,
    /// `password` and `dbname`.
    pub(super) options: Vec<(String, String)>,
    /// Whether the name of an option could be the rest of a password with an unescaped character, and so mustn't be
    /// shown.
    pub(super) may_have_stray_password: bool,
}

impl Parts {
    pub(super) fn of(url: &str) -> Result<Self, PostgresUrlError> {
        let (scheme, rest) = split_scheme(url).ok_or(PostgresUrlError::Scheme)?;
        let (login, rest) = split_login(rest)?;
        let (user, password) = login.map_or(("", ""), |login| login.split_once(':').unwrap_or((login, "")));
        let (location, query) = rest.split_once('?').unwrap_or((rest, ""));
        let may_have_stray_password = query.contains('@') || normalize(query).contains("pass");
        let query: Option<Vec<_>> =
            query.split('&').filter(|option| !option.is_empty()).map(|option| option.split_once('=')).collect();
        let query = query.ok_or_else(|| syntax("an option in the URL has no `=`"))?;

        // Refuse a URL in which part of the password could be mistaken for a user, host or database name. Error
        // messages quote those names, and would leak the password.
        let has_password = |text: &str| normalize(text).contains("password=");
        if user.contains(['/', '?', '='])
            || password.split_once('?').is_some_and(|(_, query)| query.contains('='))
            || (password.is_empty() && user.to_ascii_uppercase().contains("%3A"))
            || location.contains('=')
            || (login.is_some() && location.contains('@'))
            || (login.is_none() && normalize(location).split_once('@').is_some_and(|(before, _)| before.contains(':')))
            || has_password(location)
            || query.iter().any(|(_, value)| has_password(value))
        {
            return Err(syntax("the URL is ambiguous"));
        }

        let (servers, database) = location.split_once('/').unwrap_or((location, ""));
        let (hosts, ports): (Vec<&str>, Vec<&str>) = servers.split(',').map(host_and_port).unzip();
        let hosts = hosts.join(",");
        let ports = ports.join(",");
        let given = [("user", user), ("password", password), ("host", &hosts), ("port", &ports), ("dbname", database)];
        let mut options = Vec::new();
        for (name, value) in given.into_iter().filter(|(_, value)| !value.is_empty()).chain(query) {
            options.push((decode(name)?, decode(value)?));
        }
        let at = if login.is_some() { "@" } else { "" };
        Ok(Self { shown: format!("{scheme}://{user}{at}{location}"), options, may_have_stray_password })
    }
}

/// Splits a URL at its `://`, if the scheme means PostgreSQL. SQLAlchemy adds the name of a driver, as in
/// `postgresql+psycopg`.
pub(super) fn split_scheme(url: &str) -> Option<(&str, &str)> {
    let (scheme, rest) = url.split_once("://")?;
    let (database, driver) = scheme.split_once('+').unwrap_or((scheme, ""));
    let is_driver = driver.chars().all(|character| character.is_ascii_alphanumeric() || character == '_');
    (SCHEMES.contains(&database) && is_driver).then_some((scheme, rest))
}

/// Splits off `user:password@`, if there is one.
///
/// For libpq, an `@` after the first `/` belongs to the database's name or to an option. If that leaves a port that
/// isn't a number, as in `ana:x/y@db`, the `/` can only be part of a password.
fn split_login(url: &str) -> Result<(Option<&str>, &str), PostgresUrlError> {
    let Some((login, rest)) = url.split_once('@') else { return Ok((None, url)) };
    let servers = login.split(['/', '?']).next().unwrap_or_default();
    let is_number = |port: &str| port.bytes().all(|byte| byte.is_ascii_digit());
    if !login.contains('/') || !servers.split(',').all(|server| is_number(host_and_port(server).1)) {
        return Ok((Some(login), rest));
    }
    let is_in_option = login.split_once('?').is_some_and(|(_, query)| query.contains('='));
    if login.contains(':') && !is_in_option {
        return Err(syntax("the URL is ambiguous"));
    }
    Ok((None, url))
}

/// Splits `host:port` or `[address]:port`. Either part may be empty.
fn host_and_port(server: &str) -> (&str, &str) {
    match server.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((address, port)) => (address, port.strip_prefix(':').unwrap_or(port)),
        None => server.split_once(':').unwrap_or((server, "")),
    }
}

fn decode(text: &str) -> Result<String, PostgresUrlError> {
    match percent_decode_str(text).decode_utf8() {
        Ok(text) if !text.contains('\0') => Ok(text.into_owned()),
        _ => Err(syntax("the URL encodes a NUL, or bytes that aren't UTF-8")),
    }
}

/// Returns `text` decoded and in lower case, for searching.
fn normalize(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().to_ascii_lowercase()
}

fn syntax(problem: &str) -> PostgresUrlError {
    PostgresUrlError::Syntax(problem.to_owned())
}
