//! Decides what a release does to schedules.
//!
//! A project has no name, so a schedule records one of the job types that were deployed with it. A later release of the
//! whole project has that type too, and other projects don't.

use std::collections::BTreeSet;

use jobq_config::Settings;
use jobq_queue::{
    NewSchedule, PatternQuota, Schedule, ScheduleChange, ScheduleRefusal, ScheduleSpec, TypePattern, TypeSet,
};
use jobq_worker::Ceiling;

use super::changes::{self, Action};
use super::deployer::Deployer;
use super::error::DeployError;
use super::release::{Plan, ReleaseDraft, ScheduleOutcome};

impl Deployer<'_> {
    /// Adds the schedules that `draft` sets or removes to `plan`.
    pub(super) async fn plan_schedules(&self, plan: &mut Plan, draft: &ReleaseDraft) -> Result<(), DeployError> {
        for spec in &draft.schedules {
            self.set_schedule(plan, draft, spec).await?;
        }
        for name in draft.undoing.iter().flat_map(|undoing| &undoing.removed_schedules) {
            if let Some(stored) = self.store.schedule(name).await? {
                remove_schedule(plan, stored);
            }
        }
        if draft.is_whole_project {
            let kept: BTreeSet<&str> = draft.schedules.iter().map(|spec| spec.name.as_str()).collect();
            for stored in self.store.schedules().await?.all {
                let is_of_project = stored.deployed_with.as_deref().is_some_and(|it| draft.types.contains_key(it));
                if is_of_project && !kept.contains(stored.spec.name.as_str()) {
                    remove_schedule(plan, stored);
                }
            }
        }
        Ok(())
    }

    async fn set_schedule(
        &self,
        plan: &mut Plan,
        draft: &ReleaseDraft,
        spec: &ScheduleSpec,
    ) -> Result<(), DeployError> {
        let name = &spec.name;
        let stored = self.store.schedule(name).await?;
        let undone = draft.undoing.as_ref().and_then(|undoing| undoing.restored_schedules.get(name));
        let deployed_with = match undone {
            Some(undone) => undone.deployed_with_before.clone(),
            None => type_of_project(draft, spec, stored.as_ref()),
        };
        let is_taken_over = stored.as_ref().is_some_and(|it| it.is_from_settings || it.deployed_with != deployed_with);
        let before = stored.as_ref().map(|stored| &stored.spec);
        let action = match Action::between(before, Some(spec)) {
            Action::Keep if is_taken_over => Action::Change,
            action => action,
        };
        let details = changes::schedule_details(before, spec);
        plan.outcome.schedules.push(ScheduleOutcome { name: name.clone(), action, details });
        if action == Action::Keep {
            return Ok(());
        }

        let new = new_schedule(spec.clone(), self.types.cloned(), &self.settings);
        plan.release.schedules.push(new.map_err(|refusal| DeployError::schedule(name, refusal, None))?);
        plan.release.contents.schedules.push(ScheduleChange {
            name: name.clone(),
            before: before.cloned(),
            after: Some(spec.clone()),
            deployed_with_before: stored.and_then(|stored| stored.deployed_with),
            deployed_with_after: deployed_with,
            is_paused: undone.is_some_and(|undone| undone.is_paused),
        });
        Ok(())
    }
}

/// Returns the job type that ties the schedule `spec` to the project of `draft`. That is its own type if the project has
/// it, so that the schedule follows a type that moves to another project.
fn type_of_project(draft: &ReleaseDraft, spec: &ScheduleSpec, stored: Option<&Schedule>) -> Option<String> {
    let previous = stored.and_then(|stored| stored.deployed_with.as_deref());
    let in_project =
        [Some(spec.job_type.as_str()), previous].into_iter().flatten().find(|it| draft.types.contains_key(*it));
    let first = draft.types.keys().next().map(|job_type| job_type.as_str());
    in_project.or(first).or(previous).map(str::to_owned)
}

fn remove_schedule(plan: &mut Plan, Schedule { spec, deployed_with, paused_at, .. }: Schedule) {
    let name = spec.name.clone();
    plan.outcome.schedules.push(ScheduleOutcome { name: name.clone(), action: Action::Remove, details: Vec::new() });
    plan.release.contents.schedules.push(ScheduleChange {
        name,
        before: Some(spec),
        after: None,
        deployed_with_before: deployed_with,
        deployed_with_after: None,
        is_paused: paused_at.is_some(),
    });
}

/// Returns the request that stores a schedule, for a caller that is limited to `types`.
///
/// # Errors
///
/// Fails if `settings` define a schedule of that name.
pub fn new_schedule(
    spec: ScheduleSpec,
    types: Option<TypeSet>,
    settings: &Settings,
) -> Result<NewSchedule, ScheduleRefusal> {
    if settings.worker.schedules.iter().flatten().any(|configured| configured.name == spec.name) {
        return Err(ScheduleRefusal::FromSettings);
    }
    let quota = match settings.resolve(&spec.job_type).ceiling() {
        Some((pattern, ceiling)) => Some(PatternQuota { pattern, max: ceiling.max_schedules }),
        None if types.is_none() => None,
        None => TypePattern::parse(&spec.job_type)
            .ok()
            .map(|pattern| PatternQuota { pattern, max: Ceiling::default().max_schedules }),
    };
    Ok(NewSchedule { spec, types, quota })
}
