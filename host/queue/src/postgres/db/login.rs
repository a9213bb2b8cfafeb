//! Logs in at one address, with TLS or without as `sslmode` allows, and checks what kind of server is there.

use tokio_postgres::config::{SslMode, SslNegotiation};
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Config, Error, SimpleQueryMessage, Socket};
use tokio_postgres_rustls::MakeRustlsConnect;
use tokio_rustls::rustls;

use super::connect_error::{Cause, ConnectError};
use super::connector::{Connector, Start, Stream};
use super::driver_error::{is_cleartext_refused, tls_failure};
use super::tls::Mode;
use crate::postgres::url::server::Target;

const IS_READ_ONLY: &str = "SELECT pg_catalog.current_setting('transaction_read_only')::pg_catalog.bool";
const IS_STANDBY: &str = "SELECT pg_catalog.pg_is_in_recovery()";

/// The socket of a [`Client`]. It must be polled for the client to make progress, and dropping it disconnects.
pub(crate) type Transport = tokio_postgres::Connection<Socket, Stream>;

pub(crate) type LoggedIn = (Client, Transport);

/// Connects to the one address in `config`. Fails as unreachable if the server isn't a `target`.
pub(super) async fn log_in(
    config: Config,
    mode: Mode,
    connector: &MakeRustlsConnect,
    target: Target,
) -> Result<LoggedIn, ConnectError> {
    let (client, mut transport) = negotiate(config, mode, connector).await?;
    let (question, wanted, otherwise) = match target {
        Target::Any => return Ok((client, transport)),
        Target::ReadWrite => (IS_READ_ONLY, "f", "it is read-only"),
        Target::ReadOnly => (IS_READ_ONLY, "t", "it is not read-only"),
        Target::Primary => (IS_STANDBY, "f", "it is a standby"),
        Target::Standby => (IS_STANDBY, "t", "it is not a standby"),
    };
    let messages = tokio::select! {
        messages = client.simple_query(question) => messages?,
        Err(error) = &mut transport => return Err(error.into()),
    };
    let is_wanted = |message| matches!(message, SimpleQueryMessage::Row(row) if row.get(0) == Some(wanted));
    if !messages.into_iter().any(is_wanted) {
        return Err(ConnectError::new(Cause::Unreachable, format!("{otherwise} (target_session_attrs)")));
    }
    Ok((client, transport))
}

/// Logs in the way that `mode` prefers. If the server refuses that and the mode allows both, tries the other way.
async fn negotiate(mut config: Config, mode: Mode, tls: &MakeRustlsConnect) -> Result<LoggedIn, ConnectError> {
    match mode {
        Mode::Disable => config.ssl_mode(SslMode::Disable),
        Mode::Require => config.ssl_mode(SslMode::Require),
        // The connector decides whether to use TLS.
        Mode::Allow | Mode::Prefer => config.ssl_mode(SslMode::Require).ssl_negotiation(SslNegotiation::Direct),
    };
    let start = match mode {
        Mode::Disable | Mode::Allow => Start::Plaintext,
        Mode::Prefer => Start::AskForTls,
        Mode::Require => Start::Handshake,
    };
    let error = match config.connect(Connector { tls: tls.clone(), start }).await {
        Ok(logged_in) => return Ok(logged_in),
        Err(error) => error,
    };
    let start = match mode {
        Mode::Allow if error.as_db_error().is_some() || is_cleartext_refused(&error) => Start::AskForTls,
        Mode::Prefer if is_tls_refused(&error) => Start::Plaintext,
        _ => return Err(error.into()),
    };
    let second = config.connect(Connector { tls: tls.clone(), start }).await;
    second.map_err(|second| ConnectError::from(error).followed_by(second.into()))
}

/// Returns whether the two sides can't agree on TLS, or `pg_hba.conf` rejects the connection.
///
/// libpq also falls back to plaintext after an untrusted certificate or a wrong password. That would send the password
/// to a server that has just failed the check, or expose a mistyped one.
fn is_tls_refused(error: &Error) -> bool {
    match error.as_db_error() {
        // Methods such as LDAP report a wrong password with the same code, but from the server's `auth_failed`.
        Some(error) => {
            *error.code() == SqlState::INVALID_AUTHORIZATION_SPECIFICATION && error.routine() != Some("auth_failed")
        }
        None => tls_failure(error).is_some_and(|reason| !matches!(reason, rustls::Error::InvalidCertificate(_))),
    }
}
