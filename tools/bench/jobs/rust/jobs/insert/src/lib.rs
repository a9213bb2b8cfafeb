use std::sync::Mutex;

use events::{Client, Event};
use jobq_guest::{Context, Result};
use tokio::runtime::{Builder, Runtime};

static DATABASE: Mutex<Option<(Runtime, Client)>> = Mutex::new(None);

fn handle(event: Event, _: &Context) -> Result<()> {
    let mut slot = DATABASE.lock()?;
    let (runtime, client) = match &mut *slot {
        Some(database) => database,
        empty => empty.insert(connect()?),
    };
    Ok(runtime.block_on(events::insert(client, &event))?)
}

fn connect() -> Result<(Runtime, Client)> {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let client = runtime.block_on(events::connect(&std::env::var("DATABASE_URL")?))?;
    Ok((runtime, client))
}

jobq_guest::handler!(handle);
