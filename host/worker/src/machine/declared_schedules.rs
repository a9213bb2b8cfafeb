//! Which of the queue's schedules belong to a daemon, when the daemons of one queue have different settings.
//!
//! A daemon enqueues jobs only for the configured schedules that its own settings declare. A schedule that no daemon
//! declares does nothing, so when in doubt it is safe to keep it instead of deleting it.

use std::time::Duration;

use jobq_queue::{Daemon, Schedule, ScheduleSpec, Timestamp};

/// An overdue schedule that no running daemon declares is kept in case its daemon is restarting. Once it has been
/// overdue for this long, that is no longer a reason to keep it.
const GRACE: Duration = Duration::from_secs(7 * 24 * 3600);

/// A schedule that is due within this time is kept like an overdue one, because its daemon may return too late to
/// recreate it for that occurrence.
const SOON: Duration = Duration::from_secs(3600);

/// Returns whether a daemon enqueues the jobs of `schedule`. `settings` lists the daemon's configured schedules. If it
/// is `None`, the daemon enqueues the jobs of every schedule. A schedule that was added through SQL is served by every
/// daemon.
pub(crate) fn is_served(schedule: &Schedule, settings: Option<&[ScheduleSpec]>) -> bool {
    !schedule.is_from_settings || settings.is_none_or(|settings| declares(settings, schedule))
}

/// Returns whether one of the schedules in `settings` is missing from the queue.
pub(crate) fn is_any_missing(queue: &[Schedule], settings: &[ScheduleSpec]) -> bool {
    settings.iter().any(|spec| !queue.iter().any(|schedule| schedule.spec.name == spec.name))
}

/// Returns the schedules that a daemon must not delete although its settings lack them.
///
/// A schedule is kept if one of the `others`, the other daemons, is running and declares it.
///
/// A schedule that is paused, overdue or due soon is kept too, because it may belong to a daemon that is restarting.
/// This second rule doesn't apply to a schedule in `before`, this daemon's previous settings, because such a schedule
/// was removed from the settings on purpose.
pub(crate) fn to_keep(queue: &[Schedule], before: &[ScheduleSpec], others: &[Daemon], now: Timestamp) -> Vec<String> {
    let running = || others.iter().filter(|daemon| now.since(daemon.seen_at) < Daemon::SILENT);
    let is_near =
        |schedule: &Schedule| schedule.next_at.is_some_and(|at| at.since(now) < SOON && now.since(at) < GRACE);
    let is_kept = |schedule: &&Schedule| {
        let is_declared_elsewhere = running().any(|daemon| daemon.schedules.contains(&schedule.spec.name));
        let has_state = schedule.paused_at.is_some() || is_near(schedule);
        is_declared_elsewhere || (has_state && !declares(before, schedule))
    };
    queue.iter().filter(is_kept).map(|schedule| schedule.spec.name.clone()).collect()
}

fn declares(settings: &[ScheduleSpec], schedule: &Schedule) -> bool {
    settings.iter().any(|spec| spec.name == schedule.spec.name)
}
