//! `GET /v1/usage`: what each job type has consumed, by day.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jobq_queue::{Timestamp, Usage};
use schemars::JsonSchema;
use serde::Serialize;

use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::parameters::Parameters;

/// A response ends with the first day that takes it to this many entries.
const PAGE: usize = 10_000;

/// How many days are listed by default, including today.
const DEFAULT_DAYS: u32 = 31;

/// The usage of a range of days.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct UsagePage {
    /// One entry for each day and job type with attempts, sorted by day and then by type.
    usage: Vec<DailyUsage>,
    /// If the response ends early, the `since` for the next request; otherwise `null`.
    next: Option<String>,
}

/// What the attempts of one job type have consumed on one day. An attempt counts on the day on which it ends.
#[derive(Debug, Serialize, JsonSchema)]
struct DailyUsage {
    /// The date in UTC, such as `2026-12-01`.
    day: String,
    /// The job type.
    r#type: String,
    /// The number of attempts, with any outcome.
    attempts: u64,
    /// Their total duration, which doesn't include attempts that were lost with their daemon.
    run_ms: f64,
    /// The fuel that they used. It is 0 with `fuel = "unlimited"`.
    fuel: u64,
}

/// Returns the usage of the types that the client's token covers.
pub(crate) async fn usage(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
) -> Result<Json<UsagePage>, Problem> {
    let today = app.reads.now().floor(Usage::DAY);
    let since = parameters.parsed("since", parse_day)?;
    let until = parameters.parsed("until", parse_day)?;
    let types = client.selected_types(&mut parameters)?;
    parameters.end()?;
    if since.zip(until).is_some_and(|(since, until)| since > until) {
        return Err(Problem::bad_request("`since` is after `until`"));
    }

    let last = until.unwrap_or(today).min(today);
    let mut day = since.unwrap_or(last.before(Usage::DAY * (DEFAULT_DAYS - 1))).max(today.before(Usage::KEPT));
    let mut usage = Vec::new();
    while day <= last && usage.len() < PAGE {
        for pattern in types.iter() {
            usage.extend(app.reads.usage(day, pattern.clone()).await?);
        }
        day = day.after(Usage::DAY);
    }
    let next = if day <= last { Some(date_of(day)) } else { None };
    Ok(Json(UsagePage { usage: Usage::sum(usage).into_iter().map(DailyUsage::from).collect(), next }))
}

impl From<Usage> for DailyUsage {
    fn from(Usage { day, job_type, attempts, run_time, fuel }: Usage) -> Self {
        Self { day: date_of(day), r#type: job_type, attempts, run_ms: run_time.as_micros() as f64 / 1000.0, fuel }
    }
}

fn parse_day(text: &str) -> Result<Timestamp, &'static str> {
    let expected = |_| "expected a date such as 2026-12-01";
    let start =
        Date::strptime("%Y-%m-%d", text).and_then(|date| date.to_zoned_datetime(TimeZone::UTC)).map_err(expected)?;
    Ok(Timestamp::from_millis(start.timestamp().as_millisecond()))
}

fn date_of(day: Timestamp) -> String {
    let start = jiff::Timestamp::from_millisecond(day.as_millis()).unwrap_or_default();
    start.to_zoned_datetime(TimeZone::UTC).date().to_string()
}
