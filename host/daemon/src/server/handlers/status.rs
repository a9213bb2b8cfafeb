//! `GET /v1/status`: a summary of the whole queue.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use bytesize::ByteSize;
use jobq_queue::StoreError;

use crate::api::fleet::{daemons, settings};
use crate::api::format::instant::Instant;
use crate::api::recent::{Minute, Rates};
use crate::api::status::{QueueStatus, StatusObject};
use crate::server::app::App;
use crate::server::problem::Problem;

/// There is a warning if the database's disk has fewer free bytes than this, because the write-ahead log alone may use
/// them up.
const LOW_DISK_SPACE: u64 = 64 << 20;

/// Returns the job counts, pauses and running daemons.
///
/// The numbers of completed and cancelled jobs are cached, so in a large queue they may be a few seconds old.
pub(crate) async fn status(State(app): State<Arc<App>>) -> Result<Json<QueueStatus>, Problem> {
    let overview = app.overview().await?;
    let running = daemons::running(&*app.reads).await?;
    let states = app.reads.types().await?;
    let activities = app.reads.activity(Rates::READ).await?;
    let now = app.reads.now();

    let mut warnings = settings::notes(&running, None);
    warnings.extend(daemons::mixed_versions(&running, now));
    warnings.extend(low_disk_space(&app).await?);
    let (last_minute, last_minute_by_type) = Minute::of(&activities);
    Ok(Json(QueueStatus {
        status: StatusObject::new(&overview, &running, &states, &app.settings(), now),
        oldest_due: overview.types.iter().filter_map(|found| found.oldest_due).min().map(Instant),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        rates: Rates::new(&activities),
        last_minute,
        last_minute_by_type,
        warnings,
    }))
}

/// Returns a warning if the disk of a SQLite database is full or nearly full.
async fn low_disk_space(app: &App) -> Result<Option<String>, StoreError> {
    let settings = app.settings();
    let Some(database) = settings.queue.database.file() else { return Ok(None) };
    let Some(free) = app.reads.storage().await?.free.filter(|free| *free < LOW_DISK_SPACE) else { return Ok(None) };
    let free = ByteSize::b(free);
    let database = database.display();
    Ok(Some(format!(
        "the disk of `{database}` has {free} left: without space, no job can be enqueued, run or recorded"
    )))
}
