//! Compares cron expressions with what Debian's cron does.

use jiff::Timestamp;

use super::{CronExpression, time_zones};

fn compare(block: &str) {
    let mut lines = block.lines();
    let run = lines.next().unwrap();
    let [zone, start, end, format] = run.split(' ').collect::<Vec<_>>()[..] else { panic!("{run}") };
    let zone = time_zones().get(zone).unwrap();
    let end: Timestamp = end.parse().unwrap();
    for line in lines {
        let (text, expected) = line.split_once(" =").unwrap();
        let expression = CronExpression::parse(text).unwrap();
        let times = std::iter::successors(start.parse().ok(), |time| expression.next_after(*time, &zone)).skip(1);
        let shown: Vec<_> =
            times.take_while(|time| *time < end).map(|time| time.strftime(format).to_string()).collect();
        assert_eq!(shown.join(" "), expected.trim(), "`{text}` in {run}");
    }
}

#[test]
fn expressions_fire_when_debians_cron_runs_them() {
    include_str!("debian.txt").split("\n\n").skip(1).for_each(compare);
}
