//! sqlx with a PostgreSQL server that requires TLS. It has its own project, because it needs a C compiler.

use std::collections::HashMap;
use std::net::ToSocketAddrs;

use jobq_guest::{Context, Result};
use serde::Deserialize;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use sqlx::{Connection, PgConnection};

#[derive(Deserialize)]
struct Check {
    servers: HashMap<String, String>,
}

fn handle(check: Check, _: &Context) -> Result<(i32, bool)> {
    let (_, server) = check.servers["postgres"].split_once("://").ok_or("no scheme")?;
    let address = server.to_socket_addrs()?.find(|address| address.is_ipv4()).ok_or("no IPv4 address")?;
    let options = PgConnectOptions::new_without_pgpass()
        .host(&address.ip().to_string())
        .port(address.port())
        .username("shop")
        .password("correct horse battery")
        .database("postgres")
        .ssl_mode(PgSslMode::VerifyCa)
        .ssl_root_cert_from_pem(check.servers["postgres_authority"].clone().into_bytes());
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(query(&options))
}

async fn query(options: &PgConnectOptions) -> Result<(i32, bool)> {
    let mut connection = PgConnection::connect_with(options).await?;
    let query = sqlx::query_as("SELECT $1 * 2, ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()").bind(21);
    let row = query.fetch_one(&mut connection).await?;
    connection.close().await?;
    Ok(row)
}

jobq_guest::handler!(handle);
