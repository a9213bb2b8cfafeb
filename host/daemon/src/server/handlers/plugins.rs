//! `/v1/plugins`: the plugins with their versions and grants, without the values of variables and secrets.

use std::num::NonZeroU32;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use jobq_config::Settings;
use jobq_hosting::with_deployments;
use jobq_queue::{JobType, TypePattern, VersionRecord};
use jobq_worker::JobTypeOptions;

use crate::api::fleet::daemons::{mixed_versions, report_name};
use crate::api::fleet::plugins::{Grants, Limits, Plugin, PluginFacts, PluginObject, Plugins, Version, caveat};
use crate::api::format::instant::{Instant, millis};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::parameters::Parameters;

/// Lists the plugins of every running daemon, for the job types that the client's token covers.
///
/// A daemon reports a pattern in place of the deployed types that it hasn't loaded, so only a request that names such a
/// type gets its own grants and limits.
pub(crate) async fn plugins(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
) -> Result<Json<Plugins>, Problem> {
    let named = parameters.parsed("type", JobType::parse)?;
    parameters.end()?;
    let named = named.as_ref().map(JobType::as_str);

    let mut facts = PluginFacts::read(&*app.reads).await?;
    let records = app.reads.versions().await?;
    let settings = app.settings();
    let mut visible = PluginObject::all(&facts);
    let is_hypothetical = visible.is_empty() && !client.is_limited();
    if is_hypothetical {
        visible = PluginObject::without_daemon(&facts.states, &settings);
    }
    visible.retain(|object| client.covers(named.unwrap_or(&object.r#type)));
    if let Some(name) = named {
        let reported = report_name(&settings.resolve(name), &facts.daemons);
        visible.retain(|object| TypePattern::parse(&object.r#type).is_ok_and(|pattern| pattern.matches(reported)));
    }

    let names = visible.iter().map(|object| named.unwrap_or(&object.r#type)).collect();
    let job_types = with_deployments(&*app.reads, names, &settings).await?;
    let plugin = |object: PluginObject| {
        let name = named.unwrap_or(&object.r#type);
        let options = job_types.resolve(name).options;
        let grants = grants(name, options, &settings);
        Plugin { grants, limits: limits(options), versions: versions(&object.r#type, &records), object }
    };
    client.hide_other_types(&mut facts.daemons);
    Ok(Json(Plugins {
        plugins: visible.into_iter().map(plugin).collect(),
        caveat: if is_hypothetical { Some(caveat(&facts.daemons)) } else { None },
        warnings: mixed_versions(&facts.daemons, app.reads.now()),
    }))
}

fn grants(job_type: &str, options: &JobTypeOptions, settings: &Settings) -> Grants {
    let grants = &options.grants;
    let access = |write| if write { "" } else { " (read-only)" };
    Grants {
        http: grants.http.iter().map(ToString::to_string).collect(),
        tcp: grants.tcp.iter().map(ToString::to_string).collect(),
        dirs: grants.dirs.iter().map(|dir| format!("{}{}", dir.guest, access(dir.write))).collect(),
        env: grants.env.keys().cloned().collect(),
        secrets: settings.secret_names(job_type).map(str::to_owned).collect(),
        enqueue: grants.enqueue.iter().cloned().collect(),
        read_results: options.read_results.iter().map(ToString::to_string).collect(),
    }
}

fn limits(options: &JobTypeOptions) -> Limits {
    Limits {
        timeout_ms: millis(options.limits.timeout),
        fuel: options.limits.fuel,
        memory_bytes: options.limits.memory,
        max_attempts: options.policy.max_attempts,
        concurrency: options.concurrency.map(NonZeroU32::get),
    }
}

fn versions(job_type: &str, records: &[VersionRecord]) -> Vec<Version> {
    let mut versions: Vec<&VersionRecord> = records.iter().filter(|record| record.job_type == job_type).collect();
    versions.sort_by_key(|record| std::cmp::Reverse(record.activated_at));
    let version =
        |record: &VersionRecord| Version { digest: record.digest.to_string(), since: Instant(record.activated_at) };
    versions.into_iter().map(version).collect()
}
