//! Local time follows the variable `TZ`.

use serde_json::json;

use super::support::{handler, project, returning};

#[test]
fn the_variable_sets_local_time() {
    // 2026-07-01T00:30:00Z.
    let top_level = "import datetime, sqlite3, time\nAT = 1782865800\nDAY = datetime.date.fromtimestamp(AT)\n";
    let statements = r#"
        local = datetime.datetime.fromtimestamp(AT)
        query = "select datetime(?, 'unixepoch', 'localtime'), unixepoch(?, 'utc')"
        return [
            [DAY, local.astimezone().isoformat(), local.timestamp(), time.mktime(local.timetuple())],
            [time.strftime("%H:%M %Z %z", time.localtime(AT)), time.tzname, time.timezone],
            sqlite3.connect(":memory:").execute(query, [AT, str(local)]).fetchone(),
        ]
    "#;
    let attempt = project("env = { TZ = \"America/New_York\" }").python(&format!("{top_level}{}", handler(statements)));
    let expected = json!([
        ["2026-06-30", "2026-06-30T20:30:00-04:00", 1_782_865_800.0, 1_782_865_800.0],
        ["20:30 EDT -0400", ["EST", "EDT"], 18_000],
        ["2026-06-30 20:30:00", 1_782_865_800],
    ]);
    assert_eq!(attempt.result(), expected);
    assert_eq!(attempt.note(), None);
}

#[test]
fn tzset_at_the_top_level_lasts_into_the_attempt() {
    let top_level = "import os, time\nos.environ['TZ'] = 'Asia/Tokyo'\ntime.tzset()\n";
    let attempt =
        project("env = { TZ = \"Europe/Paris\" }").python(&format!("{top_level}{}", returning("time.ctime(0)")));
    assert_eq!(attempt.result(), "Thu Jan  1 09:00:00 1970");
}

#[test]
fn an_unknown_zone_is_an_error() {
    let attempt = project("env = { TZ = \"Asia/Tokio\" }").python(&returning("1"));
    assert!(attempt.load_error().contains("TZ is 'Asia/Tokio', which is not a time zone"));
}
