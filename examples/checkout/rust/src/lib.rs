//! The handler of the job type `checkout`: gets a large order approved, charges it, waits, and asks for a review.
//!
//! Each step is recorded when it has finished. If the attempt fails or the daemon dies, the next attempt resumes after the
//! last step that was recorded.

use std::time::Duration;

use jobq_guest::{Context, JobOptions, Result, SignalError, fatal, http, log};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// How long a service may take.
const TIMEOUT: Duration = Duration::from_secs(2);

/// An order with a higher total needs approval.
const APPROVAL_LIMIT: u64 = 50_000;

#[derive(Deserialize)]
struct Payload {
    order: u64,
}

/// What a step stores is written as JSON and read again: it needs both.
#[derive(Serialize, Deserialize)]
struct Order {
    total: u64,
    email: String,
}

#[derive(Serialize, Deserialize)]
struct Charge {
    id: String,
}

#[derive(Serialize)]
struct ChargeRequest {
    order: u64,
    amount: u64,
}

#[derive(Serialize)]
struct Email {
    to: String,
    subject: String,
    text: String,
}

#[derive(Serialize)]
#[serde(rename_all = "lowercase")]
enum Done {
    Charged(String),
    Declined(&'static str),
}

fn checkout(job: Payload, ctx: &Context) -> Result<Done> {
    run(job.order, &Settings::read(ctx)?, ctx)
}

jobq_guest::handler!(checkout);

fn run(number: u64, settings: &Settings, ctx: &Context) -> Result<Done> {
    let order = ctx.step("fetch", || fetch(number, settings, ctx))?;
    if order.total > APPROVAL_LIMIT {
        // Until the signal arrives or the wait times out, this ends the attempt, like the sleep below.
        let timeout = settings.approval_timeout.clone()?;
        let approval: Value = match ctx.wait_for_signal("approval", Some(timeout)) {
            Err(SignalError::Timeout(_)) => return Ok(Done::Declined("expired")),
            approval => approval?,
        };
        if approval["approved"] != true {
            return Ok(Done::Declined("rejected"));
        }
    }
    let charge = ctx.step("charge", || charge(number, &order, settings, ctx))?;
    log::info!("order {number} is paid by charge {}", charge.id);

    // Until the time is over, this ends the attempt. It holds no slot and isn't counted.
    ctx.sleep("remind", settings.remind_after);

    let email = Email {
        to: order.email,
        subject: format!("Your order {number}"),
        text: "How do you like it? We would be glad about a review.".into(),
    };
    // Enqueued in the transaction that completes this job: once, or not at all.
    ctx.enqueue("send_email", email, JobOptions::new())?;
    Ok(Done::Charged(charge.id))
}

fn fetch(number: u64, settings: &Settings, ctx: &Context) -> Result<Order> {
    let url = format!("{}/orders/{number}", settings.shop_url);
    let response = http::get(url).timeout(TIMEOUT).send(ctx)?;
    // `?` decides: after a 5xx or a timeout the step is tried again, after `Retry-After` if there is one; a 404 is final.
    Ok(response.error_for_status()?.json()?)
}

fn charge(number: u64, order: &Order, settings: &Settings, ctx: &Context) -> Result<Charge> {
    let response = http::post(format!("{}/charges", settings.shop_url))
        .header("Authorization", format!("Bearer {}", settings.pay_key))
        // The same in every attempt. If this one dies before the step is recorded, the next one sends the request again, and
        // the payment service recognizes it.
        .header("Idempotency-Key", ctx.step_key("charge"))
        .json(&ChargeRequest {
            order: number,
            amount: order.total,
        })
        .timeout(TIMEOUT)
        .send(ctx)?;
    Ok(response.error_for_status()?.json()?)
}

/// From the variables of the type in jobq.toml.
struct Settings {
    shop_url: String,
    pay_key: String,
    remind_after: Duration,
    /// Only large orders need this, so a missing variable doesn't affect the others.
    approval_timeout: Result<Duration>,
}

impl Settings {
    fn read(ctx: &Context) -> Result<Settings> {
        let variable = |name: &str| {
            std::env::var(name).map_err(|_| {
                fatal(format!(
                    "the variable {name} is missing; set it under [jobs.{}]",
                    ctx.job_type()
                ))
            })
        };
        let seconds = |name| Ok(Duration::from_secs(variable(name)?.parse().map_err(fatal)?));
        Ok(Settings {
            shop_url: variable("SHOP_URL")?,
            pay_key: variable("PAY_KEY")?,
            remind_after: seconds("REMIND_SECONDS")?,
            approval_timeout: seconds("APPROVAL_SECONDS"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use jobq_guest::Error;
    use jobq_guest::http::Response;
    use jobq_guest::testing::Fake;
    use serde_json::json;

    fn attempt(fake: &Fake) -> Result<String> {
        let settings = Settings {
            shop_url: "https://shop.example".into(),
            pay_key: "key".into(),
            remind_after: Duration::from_secs(86_400),
            approval_timeout: Ok(Duration::from_secs(3_600)),
        };
        fake.run(
            |job: Payload, ctx: &Context| run(job.order, &settings, ctx),
            r#"{"order": 17}"#,
        )
    }

    fn order() -> Response {
        Response::new(200).with_body(r#"{"id": 17, "total": 950, "email": "ana@example.com"}"#)
    }

    fn large_order() -> Response {
        Response::new(200).with_body(r#"{"id": 17, "total": 50001, "email": "ana@example.com"}"#)
    }

    fn charge() -> Response {
        Response::new(200).with_body(r#"{"id": "ch_1"}"#)
    }

    #[test]
    fn charges_waits_and_writes_to_the_customer() {
        let fake = Fake::new().http(order()).http(charge());
        let day = Duration::from_secs(86_400);
        assert_eq!(attempt(&fake), Err(Error::Snooze(day)));
        assert!(fake.follow_ups().is_empty());

        assert_eq!(attempt(&fake), Ok(r#"{"charged":"ch_1"}"#.into()));
        assert_eq!(fake.requests().len(), 2, "nothing is requested again");
        assert!(fake.follow_ups()[0].payload.contains("ana@example.com"));
    }

    #[test]
    fn a_crash_after_the_charge_charges_again_with_the_same_key() {
        let fake = Fake::new().http(order()).http(charge()).http(charge());
        let fake = fake.crash_in("charge");
        assert!(attempt(&fake).is_err());
        assert!(matches!(attempt(&fake), Err(Error::Snooze(_))));

        let keys: Vec<_> = fake.requests()[1..]
            .iter()
            .map(|request| request.header("Idempotency-Key").map(str::to_owned))
            .collect();
        let key = "01934f6e-7a00-7000-8000-000000000001:charge";
        assert_eq!(keys, [Some(key.into()), Some(key.into())]);
    }

    #[test]
    fn a_large_order_is_charged_only_after_its_approval() {
        let fake = Fake::new().http(large_order()).http(charge());
        assert!(matches!(attempt(&fake), Err(Error::Snooze(_))));
        assert_eq!(fake.waiting_for().as_deref(), Some("approval"));
        assert_eq!(fake.requests().len(), 1);

        fake.send_signal("approval", json!({"approved": true, "by": "finance"}));
        assert!(matches!(attempt(&fake), Err(Error::Snooze(_))));
        assert_eq!(attempt(&fake), Ok(r#"{"charged":"ch_1"}"#.into()));
    }

    #[test]
    fn a_large_order_without_approval_is_declined() {
        for answer in [json!({"approved": false}), json!("yes")] {
            let fake = Fake::new().http(large_order());
            fake.send_signal("approval", answer);
            assert_eq!(attempt(&fake), Ok(r#"{"declined":"rejected"}"#.into()));
            assert!(fake.follow_ups().is_empty());
        }
        let fake = Fake::new().http(large_order());
        fake.time_out("approval");
        assert_eq!(attempt(&fake), Ok(r#"{"declined":"expired"}"#.into()));
    }

    #[test]
    fn an_unknown_order_makes_the_job_dead() {
        let fake = Fake::new().http(Response::new(404));
        let Err(Error::StepFailed(failed)) = attempt(&fake) else {
            panic!("no step has failed")
        };
        assert_eq!((failed.step.as_str(), failed.status), ("fetch", Some(404)));
    }
}
