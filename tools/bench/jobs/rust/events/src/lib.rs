//! The job that both the handler in jobs/insert and the driver for apalis run.

use serde::{Deserialize, Serialize};
use tokio_postgres::NoTls;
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

pub async fn insert(client: &Client, event: &Event) -> Result<(), Error> {
    client.execute("INSERT INTO events (n) VALUES ($1)", &[&event.n]).await?;
    Ok(())
}
