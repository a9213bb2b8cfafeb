//! The job that both the handler in jobs/insert and the driver for apalis run.

use serde::{Deserialize, Serialize};
use tokio_postgres::NoTls;
use tokio_postgres::types::Type;
pub use tokio_postgres::{Client, Error};

#[derive(Deserialize, Serialize)]
pub struct Event {
    pub n: i32,
    pub padding: String,
}

pub async fn connect(url: &str) -> Result<Client, Error> {
    let (client, connection) = tokio_postgres::connect(url, NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

/// Takes one round trip, as the query does in pg and pgx. `execute` would prepare the statement in a separate one.
pub async fn insert(client: &Client, event: &Event) -> Result<(), Error> {
    client.execute_typed("INSERT INTO events (n) VALUES ($1)", &[(&event.n, Type::INT4)]).await?;
    Ok(())
}
