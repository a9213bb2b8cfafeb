//! The one source of time zones.

use std::sync::LazyLock;

use jiff::tz::TimeZoneDatabase;

/// Returns the time zones that are built into jobq, which are also the ones that guests see.
///
/// `TimeZone::get` prefers the host's, which differ between hosts and are often out of date.
pub fn time_zones() -> &'static TimeZoneDatabase {
    static BUILT_IN: LazyLock<TimeZoneDatabase> = LazyLock::new(TimeZoneDatabase::bundled);
    &BUILT_IN
}
