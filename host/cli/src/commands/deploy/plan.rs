//! Asks the daemon what a deployment would change, and applies that.

use std::collections::BTreeMap;

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hyper::Method;
use hyper::header::{IF_MATCH, IF_NONE_MATCH};
use jobq_daemon::api::deployments::DeploymentFields;
use jobq_daemon::api::new_schedule::ScheduleFields;
use jobq_hosting::CodeLanguage;
use jobq_queue::ScheduleSpec;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use super::project::{Handler, Project};
use crate::client::{Call, Client};
use crate::commands::deployment::{self, Version};
use crate::exit::{self, Code};
use crate::print::output::print_stderr;

/// What happens to one job type or schedule.
#[derive(Serialize)]
pub(super) struct Step<'a> {
    /// `type` or `schedule`.
    kind: &'static str,
    name: &'a str,
    action: Action,
    /// What differs, such as `code` or `settings.timeout`.
    changes: Vec<String>,
    /// The number of a type's version.
    version: Option<u64>,
    #[serde(skip)]
    request: Request<'a>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Action {
    Add,
    Change,
    Keep,
    /// Add or change: the token may not read the schedule.
    Set,
}

enum Request<'a> {
    /// `replaces` is the digest of the version that the plan was made against.
    Type {
        fields: &'a DeploymentFields,
        replaces: Option<String>,
    },
    Schedule(&'a ScheduleSpec),
}

/// The daemon's answer to a deployment.
#[derive(Deserialize)]
struct Deployed {
    version: u64,
    changes: Vec<String>,
}

/// The newest version of a deployed type.
#[derive(Deserialize)]
struct Newest {
    digest: String,
    language: CodeLanguage,
    code_sha256: String,
    settings: Option<Box<RawValue>>,
}

/// The digest of each deployed type's newest version.
pub(super) type Digests = BTreeMap<String, String>;

pub(super) async fn deployed_digests(remote: &Client) -> anyhow::Result<Digests> {
    let deployed = deployment::newest_versions(remote).await?;
    Ok(deployed.into_iter().map(|Version { r#type, digest, .. }| (r#type, digest)).collect())
}

/// Completes each request. A request includes the code only if that has changed, because a bundle can have tens of
/// megabytes. Without a jobq.toml, it repeats the deployed settings, because omitting them would reset them.
pub(super) async fn complete_requests(
    project: &mut Project,
    deployed: &Digests,
    remote: &Client,
) -> anyhow::Result<()> {
    for (name, Handler { fields, code, code_digest }) in &mut project.types {
        let mut has_same_code = false;
        if let Some(digest) = deployed.get(name.as_str()) {
            let newest: Newest = remote.send(Call::new(Method::GET, format!("/v1/types/{name}"))).await?;
            has_same_code = newest.digest == *digest
                && newest.language == fields.language
                && newest.code_sha256 == code_digest.to_string();
            if !project.has_settings {
                fields.settings = newest.settings;
                print_stderr(format!("there is no jobq.toml here, so {name} keeps its settings"));
            }
        }
        if !has_same_code {
            fields.source_base64 = Some(STANDARD.encode(code));
        }
    }
    Ok(())
}

/// Checks every handler and schedule with a dry run. `digests` are those of the versions to replace.
pub(super) async fn make<'a>(
    project: &'a Project,
    mut digests: Digests,
    remote: &Client,
) -> anyhow::Result<Vec<Step<'a>>> {
    let mut steps = Vec::new();
    for (name, Handler { fields, .. }) in &project.types {
        let replaces = digests.remove(name.as_str());
        let call = deploy_call(&format!("/v1/types/{name}?dry_run=true"), fields, replaces.as_deref())?;
        let checked = remote.send(call).await;
        let Deployed { version, changes } =
            checked.with_context(|| format!("nothing was deployed, because `{name}` is refused"))?;
        let action = action(replaces.is_some(), &changes);
        let request = Request::Type { fields, replaces };
        steps.push(Step { kind: "type", name: name.as_str(), action, changes, version: Some(version), request });
    }

    if !project.schedules.is_empty() {
        let stored = stored_schedules(remote).await?;
        for spec in &project.schedules {
            let checked = check_schedule(spec, project, remote).await;
            checked
                .with_context(|| format!("nothing was deployed, because the schedule `{}` is refused", spec.name))?;
            steps.push(schedule_step(spec, stored.as_deref()));
        }
    }
    Ok(steps)
}

fn action(exists: bool, changes: &[String]) -> Action {
    if !exists {
        Action::Add
    } else if changes.is_empty() {
        Action::Keep
    } else {
        Action::Change
    }
}

/// Returns a request that only succeeds while the newest version has the digest `replaces`.
fn deploy_call(path: &str, fields: &DeploymentFields, replaces: Option<&str>) -> serde_json::Result<Call> {
    let call = Call::new(Method::PUT, path).json(fields)?;
    Ok(match replaces {
        Some(digest) => call.header(IF_MATCH, format!("\"{digest}\"")),
        None => call.header(IF_NONE_MATCH, "*".to_owned()),
    })
}

async fn check_schedule(spec: &ScheduleSpec, project: &Project, remote: &Client) -> anyhow::Result<()> {
    let call = Call::new(Method::PUT, format!("/v1/schedules/{}?dry_run=true", spec.name));
    match remote.send::<IgnoredAny>(call.json(&ScheduleFields::of(spec)?)?).await {
        Ok(_) => Ok(()),
        // The type will have a handler by the time that the schedule is set.
        Err(error) if exit::code_of(&error) == Code::NotFound && project.types.contains_key(&*spec.job_type) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Returns the daemon's schedules, or `None` if the token may not read them.
async fn stored_schedules(remote: &Client) -> anyhow::Result<Option<Vec<Value>>> {
    #[derive(Deserialize)]
    struct Listed {
        schedules: Vec<Value>,
    }

    match remote.send(Call::new(Method::GET, "/v1/schedules")).await {
        Ok(Listed { schedules }) => Ok(Some(schedules)),
        Err(error) if exit::code_of(&error) == Code::Usage => Ok(None),
        Err(error) => Err(error),
    }
}

fn schedule_step<'a>(spec: &'a ScheduleSpec, stored: Option<&[Value]>) -> Step<'a> {
    let found = stored.unwrap_or_default().iter().find(|schedule| schedule["name"] == spec.name);
    let changes = found.map_or(Vec::new(), |found| schedule_changes(found, spec));
    let action = if stored.is_some() { action(found.is_some(), &changes) } else { Action::Set };
    Step { kind: "schedule", name: &spec.name, action, changes, version: None, request: Request::Schedule(spec) }
}

fn schedule_changes(stored: &Value, spec: &ScheduleSpec) -> Vec<String> {
    let wanted: [(&str, Value); 8] = [
        ("type", spec.job_type.as_str().into()),
        ("payload", spec.payload.as_str().into()),
        ("cron", spec.cron.as_deref().into()),
        ("every_ms", spec.every_ms.into()),
        ("zone", spec.zone.as_str().into()),
        ("missed", spec.missed.as_str().into()),
        ("overlap", spec.overlap.as_str().into()),
        ("jitter_ms", spec.jitter_ms.into()),
    ];
    let changed = wanted.iter().filter(|(key, value)| stored[key] != *value);
    changed.map(|(key, _)| key.trim_end_matches("_ms").to_owned()).collect()
}

impl Step<'_> {
    /// Returns the step's line in the plan.
    pub(super) fn describe(&self) -> String {
        let Self { kind, name, changes, .. } = self;
        let verb = match self.action {
            Action::Add => "add",
            Action::Change => "change",
            Action::Keep => "keep",
            Action::Set => "set",
        };
        let mark = |change: &String| if self.removes(change) { format!("{change} (removed)") } else { change.clone() };
        let changes: Vec<String> = changes.iter().map(mark).collect();
        let changes = if changes.is_empty() { String::new() } else { format!(": {}", changes.join(", ")) };
        format!("{verb:<6} {kind} {name}{changes}")
    }

    /// Returns whether `change` names a setting or a secret that the request doesn't have.
    fn removes(&self, change: &str) -> bool {
        let Request::Type { fields, .. } = &self.request else { return false };
        let (sent, key) = match change.split_once('.') {
            Some(("settings", key)) => (&fields.settings, key),
            Some(("secrets", key)) => (&fields.secrets, key),
            _ => return false,
        };
        let sent = sent.as_ref().and_then(|json| serde_json::from_str::<Value>(json.get()).ok());
        sent.is_some_and(|sent| sent.get(key).is_none())
    }

    /// Makes the planned change, and says so on stderr.
    pub(super) async fn apply(&mut self, remote: &Client) -> anyhow::Result<()> {
        if self.action == Action::Keep {
            return Ok(());
        }
        let name = self.name;
        match &self.request {
            Request::Type { fields, replaces } => {
                let deployed =
                    remote.send(deploy_call(&format!("/v1/types/{name}"), fields, replaces.as_deref())?).await;
                let Deployed { version, .. } = deployed.with_context(|| format!("cannot deploy `{name}`"))?;
                self.version = Some(version);
                print_stderr(format!("deployed {name} as version {version}"));
            }
            Request::Schedule(spec) => {
                let call = Call::new(Method::PUT, format!("/v1/schedules/{name}")).json(&ScheduleFields::of(spec)?)?;
                remote.send::<IgnoredAny>(call).await.with_context(|| format!("cannot set the schedule `{name}`"))?;
                print_stderr(format!("set the schedule {name}"));
            }
        }
        Ok(())
    }
}
