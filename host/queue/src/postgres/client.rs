//! A plain connection to the queue's server, for SQL outside the store.

use tokio_postgres::Client;

use super::db::hosts;
use super::open_error::OpenError;
use super::url::PostgresUrl;

/// Connects with the same credentials and TLS checks as the queue. Must be called in a tokio runtime.
///
/// # Errors
///
/// Fails if the server can't be reached, isn't trusted, or refuses the role.
pub async fn connect(url: &PostgresUrl) -> Result<Client, OpenError> {
    let (client, connection) = hosts::connect(url.server()).await?;
    tokio::spawn(connection);
    Ok(client)
}
