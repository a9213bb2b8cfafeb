//! Connects to the server, without getting stuck on a connection that is accepted but never answered.

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::time::timeout;
use tokio_postgres::Client;

use super::connect_error::ConnectError;
use super::error::{Error, Result};
use super::login::Transport;
use super::{hosts, pooler};
use crate::postgres::options::PostgresOptions;
use crate::postgres::url::server::{ConnectTimeout, Server};

/// A connection that has logged in.
pub(super) struct Connected {
    pub(super) client: Client,
    pub(super) transport: Transport,
    /// Whether each transaction may get a different session, which other clients use too.
    pub(super) is_pooled: bool,
}

/// Connects and logs in. Unless `connect_timeout` sets another limit, gives up after the response timeout.
///
/// A silent handshake can't be told from a slow one, so it isn't abandoned. Further ones start beside it, at growing
/// intervals, and the first to finish is used.
pub(super) async fn connect(options: &PostgresOptions) -> Result<Connected> {
    let mut handshakes = FuturesUnordered::new();
    let mut interval = options.silence_timeout;
    loop {
        handshakes.push(shake_hands(options));
        if let Ok(Some(connected)) = timeout(interval, handshakes.next()).await {
            return connected;
        }
        interval += options.silence_timeout;
    }
}

async fn shake_hands(options: &PostgresOptions) -> Result<Connected> {
    let server = options.url.server();
    let expired = |_| Error::Timeout(options.response_timeout);
    let (client, mut transport) = match server.connect_timeout {
        ConnectTimeout::After(_) => hosts::connect(server).await?,
        _ => timeout(options.response_timeout, hosts::connect(server)).await.map_err(expired)??,
    };
    let detection = detect_pooler(server, &client, &mut transport);
    let is_pooled = timeout(options.response_timeout, detection).await.map_err(expired)??;
    Ok(Connected { client, transport, is_pooled })
}

async fn detect_pooler(server: &Server, client: &Client, transport: &mut Transport) -> Result<bool, ConnectError> {
    if server.is_declared_pooled {
        return Ok(true);
    }
    tokio::select! {
        is_pooled = pooler::is_in_between(client) => Ok(is_pooled?),
        Err(error) = transport => Err(error.into()),
    }
}
