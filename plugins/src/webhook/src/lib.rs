//! The `webhook` handler, which posts JSON to a URL with a signature and an idempotency key.
//!
//! `{"url": "https://hooks.example.com/orders", "body": {"order": 17}, "headers": {"X-Event": "paid"}}` sends one POST.
//! The body is sent byte for byte as it appears in the payload. `timeout_ms` defaults to 10,000. jobq.toml has to grant
//! the origin: `http = ["https://hooks.example.com"]`.
//!
//! The headers `Idempotency-Key` and `webhook-id` hold the job's id, which is the same in every attempt, so the
//! receiver can detect duplicates. If the variable WEBHOOK_SECRET is set, each attempt also sends a fresh
//! `webhook-timestamp` and `webhook-signature`, as specified by Standard Webhooks 1.0.
//!
//! A 2xx status completes the job, whatever becomes of the response's body. A transient failure is retried, after
//! `Retry-After` if the response has it; the host caps that delay. Other statuses are fatal, including redirects, because
//! following one could turn the request into a GET.

mod payload;
mod signature;

use std::io::{self, Read};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use jobq_guest::{Context, Error, Result, fatal, http, log, retry};

use crate::payload::Hook;
use crate::signature::Secret;

/// The number of bytes of the response's body that the result keeps.
const MAX_ANSWER: u64 = 1_000;

jobq_guest::handler!(webhook);

/// The result of the job.
#[derive(serde::Serialize)]
struct Delivered {
    status: u16,
    signed: bool,
    /// The start of the response's body.
    answer: String,
}

fn webhook(hook: Hook, ctx: &Context) -> Result<Delivered> {
    deliver(&hook, std::env::var("WEBHOOK_SECRET").ok().as_deref(), ctx)
}

fn deliver(hook: &Hook, secret: Option<&str>, ctx: &Context) -> Result<Delivered> {
    let secret = secret.map(Secret::parse).transpose().map_err(|problem| invalid_secret(problem, ctx))?;
    let request = request(hook, secret.as_ref(), ctx)?;

    let start = Instant::now();
    let response = request.stream(ctx)?;
    let status = response.status();
    let origin = hook.url.origin();
    log::info!("{origin} answered {status} within {} ms", start.elapsed().as_millis());

    let answer = read_answer(response.error_for_status()?);
    Ok(Delivered { status, signed: secret.is_some(), answer })
}

/// Returns the start of a body, or as much of it as arrives. It can't fail, because the receiver has accepted the event.
fn read_answer(mut body: impl Read) -> String {
    let mut start = Vec::new();
    // Dropping the rest unread would close the connection, which may still be sending the request.
    let read =
        body.by_ref().take(MAX_ANSWER).read_to_end(&mut start).and_then(|_| io::copy(&mut body, &mut io::sink()));
    if let Err(error) = read {
        log::warn!("the event was accepted, but the response's body is incomplete: {error}");
    }
    String::from_utf8_lossy(&start).into_owned()
}

/// An invalid secret is retried, so that the job succeeds once the operator has corrected the settings.
fn invalid_secret(problem: &str, ctx: &Context) -> Error {
    retry(format!("the variable WEBHOOK_SECRET {problem}; correct it in jobq.toml under [jobs.{}]", ctx.job_type()))
}

fn request(hook: &Hook, secret: Option<&Secret>, ctx: &Context) -> Result<http::Request> {
    let body = hook.body.get();
    let mut request = http::post(hook.url.to_string()).body(body).timeout(hook.timeout()).max_redirects(0);
    for (name, value) in &hook.headers.0 {
        request = request.header(name, value);
    }

    let mut default_headers = vec![
        // Without this header, the SDK fails if a receiver compresses its response all the same.
        ("Accept-Encoding", "identity".into()),
        ("Content-Type", "application/json".into()),
        ("Idempotency-Key", ctx.job_id().into()),
        ("webhook-id", ctx.job_id().into()),
    ];
    if let Some(secret) = secret {
        for name in ["webhook-timestamp", "webhook-signature"] {
            if hook.headers.get(name).is_some() {
                return Err(fatal(format!(
                    "the header `{name}` would invalidate the signature; remove it from `headers`"
                )));
            }
        }
        let id = hook.headers.get("webhook-id").map_or(ctx.job_id(), str::trim);
        let timestamp = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs();
        default_headers.push(("webhook-timestamp", timestamp.to_string()));
        default_headers.push(("webhook-signature", secret.sign(id, timestamp, body)?));
    }

    for (name, value) in default_headers {
        if hook.headers.get(name).is_none() {
            request = request.header(name, value);
        }
    }
    Ok(request)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use jobq_guest::http::{ErrorKind, Response};
    use jobq_guest::testing::{Fake, HttpRequest};

    use super::*;

    const PAID: &str =
        r#"{"url": "https://hooks.example.com/orders?k=v", "body": {"order":  17, "id": 12345678901234567890}}"#;
    const ID: &str = "01934f6e-7a00-7000-8000-000000000001";

    fn run(fake: &Fake, secret: Option<&str>, payload: &str) -> Result<String> {
        fake.run(|hook: Hook, ctx: &Context| deliver(&hook, secret, ctx), payload)
    }

    fn sent(secret: Option<&str>, payload: &str) -> HttpRequest {
        let fake = Fake::new().http(Response::new(200));
        run(&fake, secret, payload).unwrap();
        fake.requests().remove(0)
    }

    #[test]
    fn no_field_is_ignored() {
        for (fields, expected) in [
            (r#""method": "PUT""#, "unknown field `method`, expected one of `url`"),
            (r#""body": 2"#, "duplicate field `body`"),
            (r#""headers": {"X-A": "1", "X-A": "2"}"#, "duplicate header `X-A`"),
            (r#""headers": {"X-A": "1", "x-a": "2"}"#, "duplicate header `x-a`"),
            (r#""headers": {"Webhook-Timestamp": "1"}"#, "`webhook-timestamp` would invalidate the signature"),
            (r#""timeout_ms": 0"#, "at `timeout_ms`: invalid value"),
        ] {
            let payload = format!(r#"{{"url": "https://a.example", "body": 1, {fields}}}"#);
            let result = run(&Fake::new().http(Response::new(200)), Some("a2V5"), &payload);
            assert!(matches!(&result, Err(Error::Fatal(message)) if message.contains(expected)), "{result:?}");
        }
    }

    #[test]
    fn the_signature_covers_an_id_from_the_payload() {
        let request = sent(Some("a2V5"), r#"{"url": "https://a.example", "body": 1, "headers": {"Webhook-Id": "e7"}}"#);
        let timestamp = request.header("webhook-timestamp").unwrap().parse().unwrap();
        let signature = Secret::parse("a2V5").unwrap().sign("e7", timestamp, "1").unwrap();
        assert_eq!(request.header("webhook-signature"), Some(&*signature));
    }

    #[test]
    fn posts_the_body_as_it_stands_in_the_payload() {
        let fake = Fake::new().http(Response::new(202).with_body("taken"));
        let answer = run(&fake, None, PAID);
        assert_eq!(answer, Ok(r#"{"status":202,"signed":false,"answer":"taken"}"#.into()));

        let [request] = &fake.requests()[..] else { panic!("not one request") };
        assert_eq!((&*request.method, &*request.url), ("POST", "https://hooks.example.com/orders?k=v"));
        assert_eq!(request.text(), r#"{"order":  17, "id": 12345678901234567890}"#);
        assert_eq!((request.timeout, request.max_redirects), (Duration::from_secs(10), 0));
        for (name, value) in [("content-type", "application/json"), ("idempotency-key", ID), ("webhook-id", ID)] {
            assert_eq!(request.header(name), Some(value), "{name}");
        }
        assert_eq!(request.header("webhook-signature"), None);
        assert!(
            fake.logs()[0].starts_with("info: https://hooks.example.com answered 202 within "),
            "{:?}",
            fake.logs()
        );
    }

    #[test]
    fn signs_what_it_sends() {
        let secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
        let request = sent(Some(secret), PAID);
        let timestamp = request.header("webhook-timestamp").unwrap().parse().unwrap();
        let signature = Secret::parse(secret).unwrap().sign(ID, timestamp, &request.text()).unwrap();
        assert_eq!(request.header("webhook-signature"), Some(&*signature));
    }

    #[test]
    fn headers_of_the_payload_replace_the_defaults() {
        let payload = r#"{"url": "https://a.example", "body": null, "timeout_ms": 500,
            "headers": {"X-Event": "paid", "content-type": "application/cloudevents+json", "IDEMPOTENCY-KEY": "order 17"}}"#;
        let request = sent(None, payload);
        assert_eq!(request.text(), "null");
        assert_eq!(request.timeout, Duration::from_millis(500));
        assert_eq!(request.header("x-event"), Some("paid"));
        let values = |name: &str| -> Vec<&str> {
            let same = request.headers.iter().filter(|(other, _)| other.eq_ignore_ascii_case(name));
            same.map(|(_, value)| value.as_str()).collect()
        };
        assert_eq!(values("content-type"), ["application/cloudevents+json"]);
        assert_eq!(values("idempotency-key"), ["order 17"]);
        assert_eq!(values("webhook-id"), [ID]);
    }

    #[test]
    fn the_receiver_decides_about_the_next_attempt() {
        let with = |response| run(&Fake::new().http(response), None, PAID);
        assert_eq!(
            with(Response::new(429).with_header("Retry-After", "30").with_body("slow down")),
            Err(Error::RetryAfter(
                "POST https://hooks.example.com answered 429; body: slow down".into(),
                Duration::from_secs(30)
            ))
        );
        assert_eq!(with(Response::new(503)), Err(Error::Retry("POST https://hooks.example.com answered 503".into())));
        assert_eq!(
            with(Response::new(410).with_body("<h1>gone</h1>")),
            Err(Error::Fatal("POST https://hooks.example.com answered 410; body: <h1>gone</h1>".into()))
        );
    }

    #[test]
    fn a_long_answer_is_delivered_all_the_same() {
        let answer = run(&Fake::new().http(Response::new(200).with_body("x".repeat(5_000))), None, PAID).unwrap();
        assert!(answer.contains(&format!("\"{}\"", "x".repeat(MAX_ANSWER as usize))), "{answer}");
    }

    #[test]
    fn a_compressed_answer_is_delivered_all_the_same() {
        let fake = Fake::new().http(Response::new(200).with_header("Content-Encoding", "gzip").with_body("?"));
        assert!(run(&fake, None, PAID).is_ok());
    }

    #[test]
    fn a_network_that_fails_is_another_attempt() {
        let fake = Fake::new().http_fails(ErrorKind::Timeout(Duration::from_secs(10)));
        let message = "POST https://hooks.example.com: no complete response within 10s";
        assert_eq!(run(&fake, None, PAID), Err(Error::Retry(message.into())));
    }

    #[test]
    fn what_will_never_be_a_request_is_fatal() {
        for (payload, message) in [
            (
                r#"{"url": "hooks.example.com", "body": {}}"#,
                "bad payload at `url`: invalid URL: it must start with https:// or http:// at line 1 column 27",
            ),
            (r#"{"url": "https://a.example"}"#, "bad payload: missing field `body` at line 1 column 28"),
            (
                r#"{"url": "https://a.example", "body": 1, "headers": {"Host": "b.example"}}"#,
                "POST https://a.example: the header \"Host\" is set by the host; a handler can't set it",
            ),
            (
                r#"{"url": "https://a.example", "body": 1, "headers": {"X": "a\r\nY: b"}}"#,
                "POST https://a.example: the value of the header \"X\" contains a control character, such as a line break",
            ),
        ] {
            assert_eq!(run(&Fake::new(), None, payload), Err(Error::Fatal(message.into())), "{payload}");
        }
    }

    #[test]
    fn nothing_is_sent_unsigned_when_the_secret_is_invalid() {
        let fake = Fake::new().http(Response::new(200));
        let message = "the variable WEBHOOK_SECRET is empty; correct it in jobq.toml under [jobs.test]";
        assert_eq!(run(&fake, Some(""), PAID), Err(Error::Retry(message.into())));
        assert!(fake.requests().is_empty());
    }
}
