//! PostgreSQL, MySQL and Redis.

use std::net::ToSocketAddrs;

use futures_util::future::try_join_all;
use jobq_guest::tls::Tls;
use jobq_guest::{Context, Result};
use mysql_async::prelude::Queryable;
use redis::Commands;
use serde_json::{Value, json};
use sqlx::Connection;

use crate::{Check, PASSWORD, USER, block_on};

const IS_ENCRYPTED: &str = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";

fn url(scheme: &str, address: &str, database: &str) -> String {
    format!("{scheme}://{USER}:{}@{address}/{database}", PASSWORD.replace(' ', "%20"))
}

fn postgres_url(check: &Check, server: &str) -> String {
    url("postgres", check.address(server), "postgres")
}

fn trusting_postgres(check: &Check) -> Tls {
    Tls::new().trusted_roots(&check.servers["postgres_authority"])
}

pub fn postgres(check: Check, _: &Context) -> Result<Value> {
    let mut client = postgres::Client::connect(&postgres_url(&check, "postgres"), trusting_postgres(&check))?;
    client.batch_execute("CREATE TEMPORARY TABLE orders (id int PRIMARY KEY, note text)")?;

    let mut transaction = client.transaction()?;
    // Larger than a TLS record and than the buffers on the way.
    let note = "ü".repeat(500_000);
    transaction.execute("INSERT INTO orders VALUES ($1, $2)", &[&1, &note])?;
    transaction.commit()?;

    let stored: String = client.query_one("SELECT note FROM orders", &[])?.get(0);
    let duplicate = client.execute("INSERT INTO orders VALUES (1, '')", &[]).err();
    let code = duplicate.as_ref().and_then(postgres::Error::code).map(|state| state.code());
    let is_encrypted: bool = client.query_one(IS_ENCRYPTED, &[])?.get(0);
    Ok(json!({"is_intact": stored == note, "code": code, "is_encrypted": is_encrypted}))
}

pub fn postgres_untrusted(check: Check, _: &Context) -> Result<()> {
    postgres::Client::connect(&postgres_url(&check, "postgres"), Tls::new())?;
    Ok(())
}

pub fn postgres_other_name(check: Check, _: &Context) -> Result<()> {
    postgres::Client::connect(&postgres_url(&check, "postgres_by_address"), trusting_postgres(&check))?;
    Ok(())
}

pub fn postgres_name_not_granted(check: Check, _: &Context) -> Result<()> {
    let tls = trusting_postgres(&check).server_name("db.example.com");
    postgres::Client::connect(&postgres_url(&check, "postgres_by_address"), tls)?;
    Ok(())
}

pub fn tokio_postgres(check: Check, _: &Context) -> Result<Value> {
    let url = format!("{}?sslmode=require&connect_timeout=300", postgres_url(&check, "postgres"));
    // Each connection must be told apart from the others, which go to the same address.
    let sessions = (1..=3).map(|n| square(n, &url, trusting_postgres(&check)));
    block_on(async { Ok(json!(try_join_all(sessions).await?)) })
}

async fn square(n: i32, url: &str, tls: Tls) -> Result<(i32, bool)> {
    let (client, connection) = tokio_postgres::connect(url, tls).await?;
    tokio::spawn(connection);
    let square = client.query_one("SELECT $1::int * $1::int", &[&n]).await?;
    let encrypted = client.query_one(IS_ENCRYPTED, &[]).await?;
    Ok((square.get(0), encrypted.get(0)))
}

pub fn mysql_async(check: Check, _: &Context) -> Result<Vec<(u32, String)>> {
    block_on(async {
        let mut connection = mysql_async::Conn::from_url(url("mysql", check.address("mysql"), "shop")).await?;
        connection.query_drop("CREATE TEMPORARY TABLE orders (id int, note text)").await?;
        connection.exec_batch("INSERT INTO orders VALUES (?, ?)", [(2, "zwölf"), (1, "one")]).await?;
        let rows = connection.query("SELECT id, note FROM orders ORDER BY id").await?;
        connection.disconnect().await?;
        Ok(rows)
    })
}

pub fn sqlx(check: Check, _: &Context) -> Result<(i64, String)> {
    let mut addresses = check.address("mysql").to_socket_addrs()?;
    let address = addresses.find(|address| address.is_ipv4()).ok_or("no IPv4 address")?;
    block_on(query_with_sqlx(&address.to_string()))
}

pub fn sqlx_by_name(check: Check, _: &Context) -> Result<(i64, String)> {
    block_on(query_with_sqlx(check.address("mysql")))
}

async fn query_with_sqlx(address: &str) -> Result<(i64, String)> {
    let mut connection = sqlx::MySqlConnection::connect(&url("mysql", address, "shop")).await?;
    let query = sqlx::query_as("SELECT ? * 2, UPPER(?)").bind(21).bind("zwölf");
    let row = query.fetch_one(&mut connection).await?;
    connection.close().await?;
    Ok(row)
}

pub fn redis(check: Check, _: &Context) -> Result<Value> {
    let mut connection = redis::Client::open(format!("redis://{}", check.address("redis")))?.get_connection()?;
    let counter = format!("{}:counter", check.run);
    let list = format!("{}:list", check.run);
    let counts: (u32, u32) = redis::pipe().atomic().incr(&counter, 2).incr(&counter, 3).query(&mut connection)?;
    let () = connection.rpush(&list, &["one", "zwölf"])?;
    let items: Vec<String> = connection.lrange(&list, 0, -1)?;
    Ok(json!({"counts": counts, "items": items}))
}
