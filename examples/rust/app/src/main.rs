//! A back office on the command line. It leaves invoices and statements to background jobs.

use std::env;

use anyhow::{Context, Result, bail};
use office::{Customer, Order, SCHEMA, Statement};
use postgres::types::Json;
use postgres::{Client, NoTls};
use serde::Deserialize;
use serde_json::json;

fn main() -> Result<()> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    match &arguments[..] {
        [command, customer, cents] if command == "order" => {
            let id = place_order(&mut connect()?, customer, cents.parse()?)?;
            println!("{id}");
        }
        [command, id] if command == "pay" => pay(&mut connect()?, id.parse()?)?,
        [command, name] if command == "statement" => {
            let statement = request_statement(Customer { name: name.clone() })?;
            println!("unpaid orders: {}, owed: {}", statement.unpaid_orders, statement.owed);
        }
        _ => bail!("usage: app order CUSTOMER CENTS | pay ORDER | statement CUSTOMER"),
    }
    Ok(())
}

fn connect() -> Result<Client> {
    let url = env::var("DATABASE_URL").context("DATABASE_URL isn't set")?;
    let mut db = Client::connect(&url, NoTls)?;
    db.batch_execute(SCHEMA)?;
    Ok(db)
}

/// Saves the order and the job for its invoice, or neither.
fn place_order(db: &mut Client, customer: &str, cents: i64) -> Result<i64> {
    let mut tx = db.transaction()?;
    let insert = "INSERT INTO orders (customer, cents) VALUES ($1, $2) RETURNING id";
    let row = tx.query_one(insert, &[&customer, &cents])?;
    let order = Order { id: row.get(0) };
    tx.execute("INSERT INTO jobq.jobs (type, payload) VALUES ('invoice', $1)", &[&Json(&order)])?;
    tx.commit()?;
    Ok(order.id)
}

fn pay(db: &mut Client, id: i64) -> Result<()> {
    if db.execute("UPDATE orders SET is_paid = true WHERE id = $1", &[&id])? == 0 {
        bail!("there is no order {id}");
    }
    Ok(())
}

#[derive(Deserialize)]
struct Enqueued {
    id: String,
}

#[derive(Deserialize)]
struct Job {
    status: String,
    /// JSON text.
    result: Option<String>,
    error: Option<String>,
}

/// Enqueues a job over HTTP, and waits for its result.
fn request_statement(customer: Customer) -> Result<Statement> {
    let url = env::var("JOBQ_URL").unwrap_or("http://127.0.0.1:7440".into());
    let job = json!({"type": "statement", "payload": customer, "priority": 5});
    let Enqueued { id } = ureq::post(format!("{url}/v1/jobs")).send_json(job)?.body_mut().read_json()?;

    loop {
        let job: Job = ureq::get(format!("{url}/v1/jobs/{id}?wait=30s")).call()?.body_mut().read_json()?;
        match job.status.as_str() {
            "completed" => return Ok(serde_json::from_str(&job.result.unwrap_or_default())?),
            "dead" | "cancelled" => bail!("job {id} is {}: {}", job.status, job.error.unwrap_or_default()),
            _ => {}
        }
    }
}
