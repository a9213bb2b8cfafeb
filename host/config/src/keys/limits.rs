//! Per-type limits that apply across all daemons: `max_running`, `rate`, `burst` and `per_group`.

use std::num::NonZeroU32;
use std::ops::RangeInclusive;
use std::time::Duration;

use jobq_queue::{Quota, Rate, TypeLimits};
use serde_json::json;

use crate::kind::{Kind, integer};
use crate::section;
use crate::section::Section;
use crate::setting::Setting;

const COUNT: RangeInclusive<i64> = 1..=1_000_000;
const PERIOD: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_secs(366 * 86_400);
const PAUSE: &str = "use `jobq pause` to stop a type completely";

/// Reads the limits of one job type. An absent key keeps its value in `limits`.
pub(crate) fn read(section: &mut Section<'_, '_>, mut limits: TypeLimits) -> TypeLimits {
    quota(section, &mut limits.total);
    section.key("per_group", section::table(quota), &mut limits.per_group);
    limits
}

fn quota(section: &mut Section<'_, '_>, quota: &mut Quota) {
    let max = count("a number of jobs").help(PAUSE).doc("The maximum number of running jobs, across all daemons.");
    section.key("max_running", max.map(Some), &mut quota.max_running);
    let rate = rate().doc("The number of jobs that may start per interval, across all daemons.");
    section.key("rate", rate.map(Some), &mut quota.rate);
    let burst = section.optional(
        "burst",
        count("a number of jobs").doc("The maximum number of jobs that the rate limit lets start in a burst."),
    );
    if let Some(rate) = &mut quota.rate
        && let Some(burst) = burst
    {
        rate.burst = burst;
    }
    section.requires("burst", "rate");
}

fn count<'k>(expected: &'static str) -> Kind<'k, NonZeroU32> {
    integer(COUNT, expected).map(non_zero)
}

/// Converts `count`, which the caller has already checked to be within [`COUNT`].
fn non_zero(count: i64) -> NonZeroU32 {
    u32::try_from(count).ok().and_then(NonZeroU32::new).unwrap_or(NonZeroU32::MIN)
}

/// A rate limit, written as the number of starts per interval, such as `100/1m`.
fn rate<'k>() -> Kind<'k, Rate> {
    Kind::new(json!({ "type": "string", "pattern": r"^\s*[0-9]+\s*/\s*[0-9].*$" }), |setting: &Setting<'_>| {
        let expected = "starts per interval, such as \"100/1m\"";
        let text = setting.text(expected)?;
        let problem = || setting.problem("is not a rate", format!("expected {expected}"));
        let (starts, period) = text.split_once('/').ok_or_else(problem)?;
        let starts: i64 = starts.trim().parse().map_err(|_| problem())?;
        let period = jobq_duration::parse(period.trim())
            .map_err(|_| problem().with_help("the interval needs a number and a unit, such as 1m or 10s"))?;
        if starts == 0 {
            return Err(setting
                .problem("would never let a job start", format!("expected {expected}"))
                .with_help(PAUSE));
        }
        if !COUNT.contains(&starts) {
            return Err(setting.problem("is out of range", format!("expected 1 to {} starts", COUNT.end())));
        }
        let starts = non_zero(starts);
        if !PERIOD.contains(&period) {
            let min = jobq_duration::format(*PERIOD.start());
            let max = jobq_duration::format(*PERIOD.end());
            return Err(setting.problem("is out of range", format!("expected an interval from {min} to {max}")));
        }
        Ok(Rate { starts, period, burst: starts })
    })
}
