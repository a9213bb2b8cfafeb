//! The handler for the job type `__name__`: doubles a number.

use std::time::Duration;

use jobq_guest::{Context, Result, fatal, http, log, retry, retry_after, snooze};
use serde::{Deserialize, Serialize};

/// The largest accepted number.
const MAX_N: i64 = 1_000_000;

#[derive(Deserialize)]
struct Payload {
    n: i64,
    #[serde(default)]
    service: Service,
    /// The URL to post the result to.
    notify: Option<String>,
}

/// The state of a simulated external service.
#[derive(Deserialize, Default)]
#[serde(rename_all = "lowercase")]
enum Service {
    #[default]
    Up,
    Down,
    Busy,
    Closed,
}

#[derive(Serialize)]
struct Answer {
    doubled: i64,
}

fn handle(job: Payload, ctx: &Context) -> Result<Answer> {
    let Payload { n, service, notify } = job;
    // A retry wouldn't help, so fail the job permanently. An unparsable payload is also fatal.
    if !(0..=MAX_N).contains(&n) {
        return Err(fatal(format!("`n` is {n}, which is not in 0 to {MAX_N}")));
    }

    log::info!(
        "doubling {n}, attempt {} of {}",
        ctx.attempt(),
        ctx.max_attempts()
    );

    let doubled = double(n, service)?;
    let answer = Answer { doubled };
    if let Some(url) = notify {
        // A step that fails is retried by itself. Once it has finished, later attempts don't repeat it.
        ctx.step("notify", || post(&url, &answer, ctx))?;
    }
    Ok(answer)
}

fn double(n: i64, service: Service) -> Result<i64> {
    match service {
        Service::Up => Ok(n * 2),
        // Fail the attempt and retry after the job type's backoff. `?` does the same with any error.
        Service::Down => Err(retry("the service is down")),
        // Fail the attempt and retry after this delay.
        Service::Busy => Err(retry_after("the service is busy", Duration::from_secs(30))),
        // Run again after this delay, without counting the attempt.
        Service::Closed => Err(snooze(Duration::from_secs(60))),
    }
}

/// Posts the result. jobq.toml must grant the origin, such as `http = ["https://example.com"]` under `[jobs.__name__]`.
fn post(url: &str, answer: &Answer, ctx: &Context) -> Result<()> {
    http::post(url)
        // If an attempt dies after the request and before the step is stored, the next one sends the request again, with the
        // same key.
        .header("Idempotency-Key", ctx.step_key("notify"))
        .json(answer)
        .send(ctx)?
        .error_for_status()?;
    Ok(())
}

jobq_guest::handler!(handle);

#[cfg(test)]
mod tests {
    use super::*;
    use jobq_guest::Error;
    use jobq_guest::http::Response;
    use jobq_guest::testing::Fake;

    #[test]
    fn doubles() {
        let fake = Fake::new().attempt(2);
        assert_eq!(
            fake.run(handle, r#"{"n": 2}"#),
            Ok(r#"{"doubled":4}"#.into())
        );
        assert_eq!(fake.logs(), ["info: doubling 2, attempt 2 of 3"]);
    }

    #[test]
    fn a_number_out_of_range_is_fatal() {
        let answer = Fake::new().run(handle, r#"{"n": -1}"#);
        assert_eq!(
            answer,
            Err(Error::Fatal(
                "`n` is -1, which is not in 0 to 1000000".into()
            ))
        );
    }

    #[test]
    fn an_invalid_payload_is_fatal() {
        assert!(matches!(
            Fake::new().run(handle, r#"{"n": "2"}"#),
            Err(Error::Fatal(_))
        ));
    }

    #[test]
    fn a_failed_notification_is_sent_again() {
        let fake = Fake::new()
            .http(Response::new(503))
            .http(Response::new(204));
        let payload = r#"{"n": 2, "notify": "https://example.com/hook"}"#;
        // The job waits for the step's next try.
        assert!(matches!(fake.run(handle, payload), Err(Error::Snooze(_))));
        assert_eq!(fake.run(handle, payload), Ok(r#"{"doubled":4}"#.into()));

        let [first, second] = &fake.requests()[..] else {
            panic!("two requests")
        };
        assert_eq!(first.text(), r#"{"doubled":4}"#);
        assert_eq!(
            first.header("Idempotency-Key"),
            second.header("Idempotency-Key")
        );
    }

    #[test]
    fn other_service_states() {
        let answer = |payload| Fake::new().run(handle, payload);
        assert_eq!(
            answer(r#"{"n": 2, "service": "down"}"#),
            Err(Error::Retry("the service is down".into()))
        );
        assert!(matches!(
            answer(r#"{"n": 2, "service": "busy"}"#),
            Err(Error::RetryAfter(_, _))
        ));
        assert_eq!(
            answer(r#"{"n": 2, "service": "closed"}"#),
            Err(Error::Snooze(Duration::from_secs(60)))
        );
    }
}
