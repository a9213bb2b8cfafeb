//! Any request body is either refused or yields jobs that are within the limits.

#![no_main]

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::LazyLock;

use jobq_config::{Environment, Settings};
use jobq_daemon::api::jobs::bulk::{self, Format};
use jobq_daemon::api::jobs::edit::EditFields;
use jobq_daemon::api::jobs::new_job::ManyJobs;
use jobq_worker::authorization::Caller;
use serde_json::value::RawValue;

const MAX_JOBS: usize = 8;

static SETTINGS: LazyLock<Settings> = LazyLock::new(|| {
    jobq_config::check("[queue]\nmax_payload = 100", "jobq.toml", Path::new(""), &Environment::default()).unwrap()
});

libfuzzer_sys::fuzz_target!(|body: &[u8]| {
    _ = serde_json::from_slice::<EditFields>(body);
    for format in [Format::Array, Format::Lines] {
        let many = ManyJobs::new(&SETTINGS);
        let parsed = bulk::parse(body, format, MAX_JOBS, &Caller::CommandLine, many).unwrap_or_default();
        let jobs = parsed.accept(&BTreeMap::new()).unwrap_or_default();
        assert!(jobs.len() <= MAX_JOBS);
        for job in jobs {
            let payload = job.payload.as_str();
            assert!(payload.len() <= SETTINGS.queue.max_payload && serde_json::from_str::<&RawValue>(payload).is_ok());
            assert!(job.timeout <= Some(SETTINGS.worker.job_types.defaults().max_timeout));
        }
    }
});
