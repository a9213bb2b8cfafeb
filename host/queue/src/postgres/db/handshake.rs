//! Connects to the server, without getting stuck on a connection that is accepted but never answered.

use std::pin::pin;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::time::timeout;
use tokio_postgres::tls::MakeTlsConnect;
use tokio_postgres::{Client, Config, Socket};
use tokio_postgres_rustls::MakeRustlsConnect;

use super::error::{Error, Result};
use super::pooler;
use crate::postgres::options::PostgresOptions;

/// The socket of a [`Client`]. It must be polled for the client to make progress, and dropping it disconnects.
pub(super) type Transport = tokio_postgres::Connection<Socket, <MakeRustlsConnect as MakeTlsConnect<Socket>>::Stream>;

/// A connection that has logged in.
pub(super) struct Connected {
    pub(super) client: Client,
    pub(super) transport: Transport,
    /// Whether each transaction may get a different session, which other clients use too.
    pub(super) is_pooled: bool,
}

/// Connects and logs in. Gives up after the response timeout.
///
/// A silent handshake can't be told from a slow one, so it isn't abandoned. Further ones start beside it, at growing
/// intervals, and the first to finish is used.
pub(super) async fn connect(options: &PostgresOptions) -> Result<Connected> {
    let server = options.url.server();
    let config = server.config_with_password();
    let connector = server.tls.connector().map_err(|error| Error::Refused(error.to_string()))?;
    let first_to_finish = pin!(async {
        let mut handshakes = FuturesUnordered::new();
        let mut interval = options.silence_timeout;
        loop {
            handshakes.push(log_in(&config, connector.clone(), server.is_declared_pooled));
            if let Ok(Some(connected)) = timeout(interval, handshakes.next()).await {
                return connected;
            }
            interval += options.silence_timeout;
        }
    });
    let connected = timeout(options.response_timeout, first_to_finish).await;
    Ok(connected.map_err(|_| Error::Timeout(options.response_timeout))??)
}

async fn log_in(
    config: &Config,
    connector: MakeRustlsConnect,
    is_declared_pooled: bool,
) -> Result<Connected, tokio_postgres::Error> {
    let (client, mut transport) = config.connect(connector).await?;
    let is_pooled = is_declared_pooled
        || tokio::select! {
            is_pooled = pooler::is_in_between(&client) => is_pooled?,
            Err(error) = &mut transport => return Err(error),
        };
    Ok(Connected { client, transport, is_pooled })
}
