//! The interface `workflow` of the handler contract. Objects have the fields of the HTTP protocol for workers, so that
//! one scheduler serves both.

use rquickjs::{Ctx, IntoJs, Null, Object, Result, Value};

use crate::bindings::jobq::handler::workflow::{Condition, Failure, FinalStatus, FinishedJob, Retry, Wait};

#[rquickjs::module(rename_types = "camelCase")]
pub(super) mod functions {
    use rquickjs::{Ctx, Null, Object, Result};

    use super::{failure_object, job_object, read_failure, read_retry, read_wait};
    use crate::bindings::jobq::handler::workflow::{self, Polled, StepState, Wait, WaitOutcome};

    #[rquickjs::function]
    pub fn history() -> Vec<String> {
        workflow::history()
    }

    #[rquickjs::function]
    pub fn reach(names: Vec<String>) {
        workflow::reach(&names);
    }

    /// Returns `{ state }`, with `earlier_tries`, `value` or `failure` if the state has one.
    #[rquickjs::function]
    pub fn begin(ctx: Ctx<'_>, name: String, parent: Option<String>, once: bool) -> Result<Object<'_>> {
        let object = Object::new(ctx.clone())?;
        match workflow::begin(&name, parent.as_deref(), once) {
            StepState::Open(earlier_tries) => {
                object.set("state", "open")?;
                object.set("earlier_tries", earlier_tries)?;
            }
            StepState::Finished(value) => {
                object.set("state", "finished")?;
                object.set("value", String::from_utf8_lossy(&value).as_ref())?;
            }
            StepState::Failed(failure) => {
                object.set("state", "failed")?;
                object.set("failure", failure_object(&ctx, failure)?)?;
            }
            StepState::Backoff => object.set("state", "backoff")?,
        }
        Ok(object)
    }

    #[rquickjs::function]
    pub fn finish(name: String, json: String) {
        workflow::finish(&name, json.as_bytes());
    }

    /// Takes `{ failure, tries, fatal, retry_in_ms, snooze_ms }`. Returns the failure if it is final.
    #[rquickjs::function]
    pub fn fail<'js>(ctx: Ctx<'js>, name: String, request: Object<'js>) -> Result<Option<Object<'js>>> {
        let failure = read_failure(&ctx, &request.get("failure")?)?;
        let stored = workflow::fail(&name, &failure, read_retry(&request)?, request.get("tries")?);
        stored.map(|failure| failure_object(&ctx, failure)).transpose()
    }

    #[rquickjs::function]
    pub fn patched(id: String, parent: Option<String>, is_retired: bool) -> bool {
        if is_retired {
            workflow::retire_patch(&id, parent.as_deref());
            return true;
        }
        workflow::patched(&id, parent.as_deref())
    }

    #[rquickjs::function]
    pub fn abort(message: rquickjs::String<'_>) -> Result<()> {
        workflow::abort(&message.to_string_lossy()?);
        Ok(())
    }

    /// Returns `{ index }` with the wait's `value` or `jobs`, or `{ poll_in_ms }`.
    #[rquickjs::function]
    pub fn first<'js>(ctx: Ctx<'js>, waits: Vec<Object<'js>>, suspends: bool) -> Result<Object<'js>> {
        let waits: Vec<Wait> = waits.iter().map(read_wait).collect::<Result<_>>()?;
        let polled =
            if suspends { Polled::Over(workflow::wait_for_first(&waits)) } else { workflow::poll_waits(&waits) };
        let object = Object::new(ctx.clone())?;
        match polled {
            Polled::Pending(delay) => object.set("poll_in_ms", delay as f64)?,
            Polled::Over(first) => {
                object.set("index", first.index)?;
                match first.outcome {
                    WaitOutcome::Signal(json) => object.set("value", json)?,
                    WaitOutcome::Elapsed | WaitOutcome::TimedOut => object.set("value", Null)?,
                    WaitOutcome::Jobs(jobs) => {
                        let jobs: Result<Vec<_>> = jobs.into_iter().map(|job| job_object(&ctx, job)).collect();
                        object.set("jobs", jobs?)?;
                    }
                }
            }
        }
        Ok(object)
    }
}

fn read_wait(object: &Object<'_>) -> Result<Wait> {
    let condition = if object.contains_key("backoff")? {
        Condition::Backoff
    } else if let Some(duration) = object.get("for_ms")? {
        Condition::Sleep(duration)
    } else if let Some(ids) = object.get("ids")? {
        Condition::Jobs(ids)
    } else {
        Condition::Signal(object.get("timeout_ms")?)
    };
    Ok(Wait { name: object.get("name")?, condition })
}

fn read_retry(request: &Object<'_>) -> Result<Retry> {
    if request.contains_key("fatal")? {
        Ok(Retry::Never)
    } else if let Some(delay) = request.get("retry_in_ms")? {
        Ok(Retry::After(delay))
    } else if let Some(delay) = request.get("snooze_ms")? {
        Ok(Retry::Snooze(delay))
    } else {
        Ok(Retry::Backoff)
    }
}

fn read_failure<'js>(ctx: &Ctx<'js>, object: &Object<'js>) -> Result<Failure> {
    let code = ctx.json_stringify(object.get::<_, Value>("code")?)?;
    Ok(Failure {
        name: object.get("name")?,
        message: object.get("message")?,
        code: code.map(|json| json.to_string()).transpose()?,
        status: object.get("status")?,
    })
}

fn failure_object<'js>(ctx: &Ctx<'js>, failure: Failure) -> Result<Object<'js>> {
    let code = failure.code.map(|json| ctx.json_parse(json)).transpose()?;
    let object = Object::new(ctx.clone())?;
    object.set("name", failure.name)?;
    object.set("message", failure.message)?;
    object.set("code", code)?;
    object.set("status", failure.status)?;
    Ok(object)
}

fn job_object<'js>(ctx: &Ctx<'js>, job: FinishedJob) -> Result<Object<'js>> {
    let status = match job.status {
        FinalStatus::Completed => "completed",
        FinalStatus::Dead => "dead",
        FinalStatus::Cancelled => "cancelled",
    };
    let object = Object::new(ctx.clone())?;
    object.set("id", job.id)?;
    object.set("status", status)?;
    object.set("result", or_null(ctx, job.result)?)?;
    object.set("error", or_null(ctx, job.error)?)?;
    Ok(object)
}

fn or_null<'js>(ctx: &Ctx<'js>, value: Option<impl IntoJs<'js>>) -> Result<Value<'js>> {
    value.map_or_else(|| Null.into_js(ctx), |value| value.into_js(ctx))
}
