//! The producer and the worker for apalis, which runs the job in tools/bench/jobs/rust natively. ../README.md describes
//! the protocol.

use std::env;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use apalis::prelude::*;
use apalis_redis::{Config, ConnectionManager, RedisStorage};
use events::{Client, Event};
use futures::{StreamExt, TryStreamExt, stream};
use redis::AsyncTypedCommands;
use serde::Deserialize;
use tokio::io::{AsyncBufReadExt, BufReader, stdin};
use tokio::time::sleep;

type Storage = RedisStorage<Event, ConnectionManager>;

#[derive(Deserialize)]
struct Settings {
    role: String,
    callers: usize,
    concurrency: usize,
    payload: Payload,
}

#[derive(Deserialize)]
struct Payload {
    padding: String,
}

struct Shared {
    client: Client,
    handled: Mutex<Vec<i32>>,
}

#[tokio::main]
async fn main() -> Result<(), BoxDynError> {
    let settings: Settings = serde_json::from_str(&env::args().nth(1).ok_or("the settings are missing")?)?;
    let connection = apalis_redis::connect(format!("unix://{}", env::var("REDIS_SOCKET")?)).await?;
    let storage = RedisStorage::new(connection).with_config(Config::default().batch_size(settings.concurrency));
    if settings.role == "producer" { produce(&storage, &settings).await } else { work(storage, &settings).await }
}

async fn produce(storage: &Storage, settings: &Settings) -> Result<(), BoxDynError> {
    println!(r#"["apalis 1.0.0"]"#);
    let mut commands = BufReader::new(stdin()).lines();
    let mut next = 0;
    while let Some(command) = commands.next_line().await? {
        let total = command.parse()?;
        let push =
            |n| async move { storage.clone().push(Event { n, padding: settings.payload.padding.clone() }).await };
        stream::iter(next..total).map(push).buffer_unordered(settings.callers).try_collect::<()>().await?;
        next = total;
        println!("true");
    }
    Ok(())
}

async fn work(mut storage: Storage, settings: &Settings) -> Result<(), BoxDynError> {
    let client = events::connect(&env::var("DATABASE_URL")?).await?;
    let shared = Arc::new(Shared { client, handled: Mutex::default() });
    let done_jobs = storage.get_config().done_jobs_set();
    let mut redis = storage.get_connection().clone();
    let worker = WorkerBuilder::new("bench")
        .backend(storage.poll_with_interval(Duration::from_millis(10)))
        .concurrency(settings.concurrency)
        .data(Arc::clone(&shared))
        .build(handle);
    tokio::spawn(worker.run());

    println!("true");
    let mut commands = BufReader::new(stdin()).lines();
    while let Some(command) = commands.next_line().await? {
        while redis.scard(&done_jobs).await? < command.parse()? {
            sleep(Duration::from_millis(5)).await;
        }
        println!("true");
    }
    let mut handled = shared.handled.lock().map_err(|error| error.to_string())?;
    handled.sort();
    println!("{}", handled.iter().copied().eq(0..handled.len() as i32));
    Ok(())
}

async fn handle(event: Event, shared: Data<Arc<Shared>>) -> Result<(), BoxDynError> {
    events::insert(&shared.client, &event).await?;
    shared.handled.lock().map_err(|error| error.to_string())?.push(event.n);
    Ok(())
}
