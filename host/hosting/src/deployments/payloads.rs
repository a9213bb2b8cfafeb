//! Refuses a release after which a schedule or a waiting job couldn't call its typed export.
//!
//! A rollback is never refused, because it may be what stops a worse failure.

use std::collections::BTreeSet;

use jobq_queue::{JobType, NewRelease, ScheduleSpec};
use jobq_sandbox::Plugin;

use super::deployer::Deployer;
use super::error::DeployError;
use super::loader::Purpose;
use super::release::ReleaseDraft;
use super::version::{Checked, Draft, Precondition};
use crate::misfits;

impl Deployer<'_> {
    /// Checks the schedules and waiting jobs of `job_type` against its new version.
    pub(super) async fn check_payloads(
        &self,
        draft: &ReleaseDraft,
        release: &NewRelease,
        job_type: &JobType,
        plugin: &Plugin,
    ) -> Result<(), DeployError> {
        if draft.is_rollback() || plugin.export().is_none() {
            return Ok(());
        }
        let is_changed = |spec: &ScheduleSpec| release.contents.schedules.iter().any(|change| change.name == spec.name);
        let stored = self.store.schedules().await?.all;
        let unchanged = stored.iter().map(|schedule| &schedule.spec).filter(|spec| !is_changed(spec));
        check_schedules(draft.schedules.iter().chain(unchanged), job_type, plugin)?;
        let waiting = misfits::of_waiting_jobs(self.store, job_type.as_str(), plugin).await?;
        waiting.map_or(Ok(()), |problem| Err(DeployError::Misfit(problem)))
    }

    /// Checks the schedules that a release sets against the types that it doesn't change.
    pub(super) async fn check_new_schedules(
        &self,
        draft: &ReleaseDraft,
        release: &NewRelease,
        new_versions: &[Checked],
    ) -> Result<(), DeployError> {
        if draft.is_rollback() {
            return Ok(());
        }
        let specs = || release.contents.schedules.iter().filter_map(|change| change.after.as_ref());
        let types: BTreeSet<JobType> = specs().filter_map(|spec| JobType::parse(&spec.job_type).ok()).collect();
        for job_type in types.iter().filter(|job_type| new_versions.iter().all(|new| new.new.job_type != **job_type)) {
            if let Some(plugin) = self.deployed_component(job_type).await? {
                check_schedules(specs(), job_type, &plugin)?;
            }
        }
        Ok(())
    }

    /// Loads the newest version of `job_type`, if that is a component which still loads.
    ///
    /// # Errors
    ///
    /// Returns any error from the store.
    pub async fn deployed_component(&self, job_type: &JobType) -> Result<Option<Plugin>, DeployError> {
        let newest = self.store.deployments(job_type.clone()).await?.into_iter().next();
        let Some(deployment) = newest.filter(|deployment| deployment.spec.extension == "wasm") else { return Ok(None) };
        let load = async {
            let types = [(job_type.clone(), Draft::of(deployment, Precondition::default())?)];
            let draft = ReleaseDraft::new(types.into(), Vec::new());
            let checked = self.check(job_type, &draft.types[job_type], &self.owner_of(&draft)?).await?;
            self.load(&checked, Purpose::Deployment).await
        };
        match load.await {
            Err(error @ DeployError::Store(_)) => Err(error),
            loaded => Ok(loaded.unwrap_or_default()),
        }
    }
}

fn check_schedules<'a>(
    schedules: impl Iterator<Item = &'a ScheduleSpec>,
    job_type: &JobType,
    plugin: &Plugin,
) -> Result<(), DeployError> {
    let mut of_type = schedules.filter(|spec| spec.job_type == job_type.as_str());
    of_type
        .find_map(|spec| misfits::of_schedule(plugin, spec))
        .map_or(Ok(()), |problem| Err(DeployError::Misfit(problem)))
}
