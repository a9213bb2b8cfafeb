//! Polls the versions table and activates the plugin versions that [`Trials`](crate::machine::trials::Trials) selects.
//!
//! Nothing is read or written while all versions are good. A version on trial costs one poll after each attempt.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{Digest, JobType, Refund, StoreError, VersionRecord, VersionState};
use jobq_sandbox::plugins::Admitted;
use tokio::sync::watch;
use tokio::time::Instant;

use super::repeated_error::RepeatedError;
use super::writes::Writes;
use crate::WorkerOptions;
use crate::machine::trials::{Action, Decision, Trials};
use crate::retry::RetryPause;
use crate::state::PoolState;
use crate::telemetry::headline::headline;

/// The minimum time between two polls for changes that other daemons have made to the versions table.
const PAUSE: Duration = Duration::from_millis(500);

/// Watches the versions table and tells the handlers which plugin versions may run jobs, until the task is cancelled.
pub(crate) async fn run(pool: Arc<PoolState>, mut options: watch::Receiver<Arc<WorkerOptions>>) {
    // Wait for the first rescue of dead daemons' jobs, which may quarantine the version that crashed the last daemon.
    pool.lifecycle.recovered().await;
    let mut handlers = pool.handlers.changes();
    let mut writes = Writes::of(&pool);
    let mut machine = Trials::default();
    let mut retry = RetryPause::default();
    let mut errors = RepeatedError::default();
    loop {
        let newest: BTreeMap<JobType, Digest> = pool.handlers.newest().into_iter().collect();
        match poll(&pool, &mut machine, &newest).await {
            Ok(PollOutcome::Again) => continue,
            Ok(PollOutcome::Done) => {
                retry = RetryPause::default();
                errors.succeeded();
            }
            Err(error) => {
                errors.failed(&pool, "poll plugin trials", &error);
                retry.sleep().await;
                continue;
            }
        }
        let is_open = machine.is_open();
        tokio::select! {
            Ok(()) = handlers.changed() => {}
            Ok(()) = options.changed() => {}
            () = pool.counted_versions.counted(), if is_open => {}
            () = writes.next(Instant::now() + PAUSE), if is_open => {}
        }
    }
}

/// Whether the versions table has to be read again.
enum PollOutcome {
    Again,
    Done,
}

async fn poll(
    pool: &PoolState,
    machine: &mut Trials,
    newest: &BTreeMap<JobType, Digest>,
) -> Result<PollOutcome, StoreError> {
    let records =
        if newest.is_empty() { Vec::new() } else { pool.store.versions_of(newest.keys().cloned().collect()).await? };
    pool.counted_versions.set(&records);
    let job_types = pool.job_types.load_full();
    let by_version: BTreeMap<(&str, Digest), &VersionRecord> =
        records.iter().map(|record| ((record.job_type.as_str(), record.digest), record)).collect();
    let mut to_activate = Vec::new();
    for action in machine.poll(newest, &records, |job_type| job_types.of(job_type.as_str()).trial.as_ref()) {
        match action {
            Action::Activate(job_type, digest) => to_activate.push((job_type, digest)),
            Action::Admit(job_type, decision) => {
                let record = by_version.get(&(job_type.as_str(), decision.newest)).copied();
                pool.handlers.admit(job_type.as_str(), admitted(decision, record));
            }
            Action::Refund(job_type, digest) => {
                let refund = pool.store.refund_attempts(job_type.clone(), digest).await?;
                log_refund(&job_type, digest, refund);
            }
            Action::Passed(job_type, digest) => {
                tracing::info!("type" = %job_type, digest = short(digest), "the new version has passed its trial");
            }
            Action::Lifted(job_type, digest) => {
                tracing::info!("type" = %job_type, digest = short(digest), "the quarantine is lifted, and the version is on trial again");
            }
            Action::Report(job_type, digest) => {
                if let Some(record) = by_version.get(&(job_type.as_str(), digest)) {
                    tracing::warn!("type" = %job_type, digest = short(digest), "version on trial: {}", evidence(record));
                }
            }
            Action::ReportUntrusted(job_type, digest) => {
                tracing::warn!(
                    "type" = %job_type, digest = short(digest),
                    "version on trial: it has completed no job, and keeps crashing on untrusted jobs, which never cause \
                     a rollback; if the version is broken, deploy the previous one and retry the dead jobs"
                );
            }
        }
    }
    if to_activate.is_empty() {
        return Ok(PollOutcome::Done);
    }
    pool.store.activate_versions(to_activate).await?;
    Ok(PollOutcome::Again)
}

fn admitted(decision: Decision, newest: Option<&VersionRecord>) -> Admitted {
    let quarantined = newest.filter(|record| record.state == VersionState::Quarantined);
    Admitted {
        newest: decision.newest.0,
        versions: decision.versions.into_iter().map(|digest| digest.0).collect(),
        refusal: quarantined.map(quarantine),
    }
}

/// Returns a one-line explanation of why a version is quarantined.
pub fn quarantine(record: &VersionRecord) -> String {
    let digest = short(record.digest);
    let since = record.since;
    let job_type = &record.job_type;
    let evidence = evidence(record);
    format!(
        "version {digest} has been quarantined since {since}: {evidence}; run `jobq plugin release {job_type}` to try \
         it again"
    )
}

/// Summarises a version's bad attempts, with an example error.
fn evidence(record: &VersionRecord) -> String {
    let what = format!("{} attempts ended badly", record.trial.bad_attempts);
    let Some(first) = &record.trial.first_bad else { return what };
    format!("{what}, the first {}: {}", first.outcome, headline(&first.error))
}

pub(crate) fn log_refund(job_type: &JobType, digest: Digest, refund: Refund) {
    let Refund { attempts, revived, still_dead } = refund;
    if attempts > 0 {
        tracing::info!(
            "type" = %job_type, digest = short(digest),
            "{attempts} attempts of the quarantined version no longer count; {revived} dead jobs will run again"
        );
    }
    if still_dead > 0 {
        tracing::warn!(
            "type" = %job_type, digest = short(digest),
            "{still_dead} jobs that died on the quarantined version stay dead: other jobs hold their keys or have \
             already acted on their death"
        );
    }
}

/// The first characters of a digest, as `jobq plugin list` shows it.
fn short(digest: Digest) -> String {
    hex::encode(&digest.0[..6])
}
