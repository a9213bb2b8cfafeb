//! `metrics.md`, from the response of a daemon that has a value for every metric.

use std::fs;

use jobq_harness::repository;

use super::markdown::{codes, sentence, table};
use crate::server::client::Served;

const INTRODUCTION: &str = "Each daemon serves these metrics at `/metrics` in the Prometheus text format; \
    see [Monitor a queue](../guides/monitoring.md). Up to 200 job types get their own `type` label, and the rest are \
    summed under `(other)`.";

pub(super) fn page() -> Vec<String> {
    let scraped = scrape();
    assert_complete(&scraped);
    let rows = scraped.split("# HELP ").skip(1).map(row);
    vec![INTRODUCTION.to_owned(), table(["Metric", "Type", "Labels", "Description"], rows)]
}

fn scrape() -> String {
    let served = Served::with("[jobs.echo]\nmax_running = 4\nrate = \"100/1m\"\n", &["echo"]);
    served.project.await_status(&served.project.enqueue("echo", "1", &[]), "completed");
    served.post("/v1/types/echo/pause", "{}");
    served.send("GET", "/metrics", &[], "").body
}

/// Asserts that `scraped` has every metric that the daemon's source names. A daemon omits metrics that have no value.
fn assert_complete(scraped: &str) {
    let source = fs::read_to_string(repository().join("host/daemon/src/server/handlers/metrics.rs")).unwrap();
    for name in source.split('"').filter(|literal| literal.starts_with("jobq_")) {
        assert!(scraped.contains(&format!("# HELP {name} ")), "`scrape` must give {name} a value");
    }
}

/// Parses `NAME HELP`, then `# TYPE NAME KIND`, then the first sample.
fn row(family: &str) -> [String; 4] {
    let lines: Vec<&str> = family.lines().collect();
    let (name, help) = lines[0].split_once(' ').unwrap();
    let kind = lines[1].rsplit(' ').next().unwrap();
    let pairs = lines[2].split(['{', ',']).skip(1);
    let labels = pairs.filter_map(|pair| pair.split('=').next()).filter(|label| *label != "le");
    [codes([name]), kind.to_owned(), codes(labels), sentence(help)]
}
