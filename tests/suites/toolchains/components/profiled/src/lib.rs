//! A handler with one hot function and one slow request. Its payload is the URL, as a JSON string.

use std::hint::black_box;

use exports::jobq::handler::handler::{Guest, Job, JobError};
use jobq::handler::http::{self, Request};

wit_bindgen::generate!({ world: "job-handler" });

struct Profiled;

impl Guest for Profiled {
    fn handle(job: Job) -> Result<String, JobError> {
        let primes = count_primes(black_box(3_000_000));
        call_slow_service(job.payload.trim_matches('"'))?;
        Ok(primes.to_string())
    }
}

#[inline(never)]
fn count_primes(below: u32) -> u32 {
    let mut count = 0;
    'candidates: for n in 2..below {
        let mut divisor = 2;
        while divisor * divisor <= n {
            if n % divisor == 0 {
                continue 'candidates;
            }
            divisor += 1;
        }
        count += 1;
    }
    count
}

#[inline(never)]
fn call_slow_service(url: &str) -> Result<(), JobError> {
    let request = Request {
        method: "GET".to_owned(),
        url: url.to_owned(),
        headers: Vec::new(),
        body: None,
        timeout_ms: None,
        max_redirects: None,
    };
    http::send(&request).map_err(|error| JobError::Fatal(format!("{error:?}")))?;
    Ok(())
}

export!(Profiled);
