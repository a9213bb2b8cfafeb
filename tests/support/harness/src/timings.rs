//! Finds the tests and modules that a run spends its time on.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

/// The maximum number of rows in each list of a report.
const ROWS: usize = 10;

/// A report leaves out whatever is quicker than this.
const MIN_REPORTED: Duration = Duration::from_secs(1);

/// The wall-clock time of each test that didn't fail. Tests run concurrently, so the sum exceeds the time of the run.
#[derive(Default)]
pub(crate) struct Timings {
    tests: BTreeMap<String, Duration>,
    modules: BTreeMap<String, Duration>,
}

impl Timings {
    pub(crate) fn add(&mut self, module: &str, test: &str, time: Duration) {
        self.tests.insert(test.to_owned(), time);
        *self.modules.entry(module.to_owned()).or_default() += time;
    }

    /// Lists the slowest tests and the slowest modules.
    pub(crate) fn report(&self) -> String {
        slowest("tests", &self.tests) + &slowest("modules", &self.modules)
    }
}

fn slowest(kind: &str, times: &BTreeMap<String, Duration>) -> String {
    let mut rows: Vec<_> = times.iter().filter(|(_, time)| **time >= MIN_REPORTED).collect();
    if rows.is_empty() {
        return String::new();
    }
    rows.sort_by_key(|(_, time)| Reverse(**time));

    let mut list = format!("slowest {kind}:\n");
    for (name, time) in rows.into_iter().take(ROWS) {
        list += &format!("{:6.1} s  {name}\n", time.as_secs_f64());
    }
    list + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slowest_come_first_and_quick_tests_count_only_towards_their_module() {
        let mut timings = Timings::default();
        timings.add("a", "a::quick", Duration::from_millis(900));
        assert_eq!(timings.report(), "");

        timings.add("a", "a::slow", Duration::from_millis(1500));
        timings.add("b", "b::slower", Duration::from_secs(2));
        let tests = "slowest tests:\n   2.0 s  b::slower\n   1.5 s  a::slow\n";
        let modules = "slowest modules:\n   2.4 s  a\n   2.0 s  b\n";
        assert_eq!(timings.report(), format!("{tests}\n{modules}\n"));
    }
}
