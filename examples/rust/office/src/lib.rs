//! What the application and its handlers share.

use std::sync::Mutex;
use std::{env, fmt};

use jobq_guest::tls::Tls;
use postgres::Client;
use serde::{Deserialize, Serialize};

/// Creates the application's table.
pub const SCHEMA: &str = "CREATE TABLE IF NOT EXISTS orders (
    id bigserial PRIMARY KEY,
    customer text NOT NULL,
    cents bigint NOT NULL CHECK (cents > 0),
    invoiced_on date,
    late_fee bigint NOT NULL DEFAULT 0,
    is_paid boolean NOT NULL DEFAULT false
)";

/// The payload of `invoice` and `late_fee` jobs.
#[derive(Debug, Serialize, Deserialize)]
pub struct Order {
    pub id: i64,
}

/// The payload of a `statement` job.
#[derive(Serialize, Deserialize)]
pub struct Customer {
    pub name: String,
}

/// The result of a `statement` job.
#[derive(Serialize, Deserialize)]
pub struct Statement {
    pub unpaid_orders: i64,
    pub owed: Cents,
}

/// An amount of money that isn't negative.
#[derive(Serialize, Deserialize)]
pub struct Cents(pub i64);

impl fmt::Display for Cents {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        write!(f, "{}.{:02}", self.0 / 100, self.0 % 100)
    }
}

static CONNECTION: Mutex<Option<Client>> = Mutex::new(None);

/// Runs a handler's queries. With `reuse = true`, the connection is kept from one job to the next.
pub fn with_database<T>(queries: impl FnOnce(&mut Client) -> Result<T, postgres::Error>) -> jobq_guest::Result<T> {
    let mut connection = CONNECTION.lock()?;
    let client = match &mut *connection {
        Some(client) => client,
        empty => empty.insert(Client::connect(&env::var("DATABASE_URL")?, Tls::new())?),
    };
    Ok(queries(client)?)
}

#[cfg(test)]
mod tests {
    use super::Cents;

    #[test]
    fn amounts_have_two_decimals() {
        assert_eq!(Cents(1205).to_string(), "12.05");
    }
}
