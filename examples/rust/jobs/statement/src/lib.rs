//! The handler of `statement`, which adds up what a customer owes.

use jobq_guest::{Context, Result};
use office::{Cents, Customer, Statement, with_database};

jobq_guest::handler!(statement);

fn statement(customer: Customer, _ctx: &Context) -> Result<Statement> {
    let sql = "SELECT count(*), coalesce(sum(cents + late_fee), 0)::bigint FROM orders
        WHERE customer = $1 AND NOT is_paid";
    let row = with_database(|db| db.query_one(sql, &[&customer.name]))?;
    let statement = Statement { unpaid_orders: row.get(0), owed: Cents(row.get(1)) };
    tracing::info!(customer = customer.name, owed = %statement.owed, "added up");
    Ok(statement)
}
