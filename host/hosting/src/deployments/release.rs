//! Stores releases, each of which changes any number of types and schedules.
//!
//! Everything is checked and loaded first, and stored last, in one transaction. That transaction fails if one of the
//! types or schedules has changed in between, because the kept secrets and the reported changes came from its old
//! state.

use super::deployer::Deployer;
use std::collections::{BTreeMap, BTreeSet};

use jobq_queue::{
    CodeOwner, Daemon, DeployedVersion, Deployment, JobType, NewRelease, ReleaseContents, ReleaseRefusal,
    ScheduleChange, ScheduleSpec, TypeChange, TypePattern, VersionId, WriteContext,
};
use jobq_sandbox::plugins::PluginTypes;
use jobq_worker::HandlerSource;

use super::changes::{self, Action, Detail};
use super::code::Source;
use super::error::DeployError;
use super::loader::{Purpose, ceiling};
use super::version::{Checked, Draft, Precondition};

/// How many times a request starts over because another request has changed the same types or schedules.
const MAX_TRIES: usize = 10;

/// A release, as a request describes it. The caller must be allowed to deploy all of it.
pub struct ReleaseDraft {
    /// The new version of each type.
    pub types: BTreeMap<JobType, Draft>,
    /// The schedules to add or replace.
    pub schedules: Vec<ScheduleSpec>,
    /// Whether these are all the types and schedules of a project, whose other schedules are therefore removed.
    pub is_whole_project: bool,
    /// The additional changes that a rollback makes.
    pub(super) undoing: Option<Undoing>,
    /// Whether the versions have been deployed before.
    pub(super) is_restoring: bool,
}

/// The parts of a release that only a rollback has.
pub(super) struct Undoing {
    pub(super) owner: CodeOwner,
    /// The release that is rolled back.
    pub(super) number: u64,
    /// The types to remove, each with a precondition on its newest version.
    pub(super) removed_types: Vec<(JobType, Precondition)>,
    pub(super) removed_schedules: Vec<String>,
    /// What the undone release did to each schedule that is restored.
    pub(super) restored_schedules: BTreeMap<String, ScheduleChange>,
}

/// What a release has done or, after a dry run, would do.
pub struct Outcome {
    /// Its number, or `None` if nothing was stored.
    pub number: Option<u64>,
    /// Whose release it is.
    pub owner: CodeOwner,
    /// The release that it rolls back.
    pub undoes: Option<u64>,
    /// The types, by name.
    pub types: Vec<TypeOutcome>,
    /// The schedules.
    pub schedules: Vec<ScheduleOutcome>,
}

/// What a release does to one type.
pub struct TypeOutcome {
    /// The job type.
    pub job_type: JobType,
    /// Whether it is added, changed, kept or removed.
    pub action: Action,
    /// Its newest version afterwards, unless it is removed.
    pub deployment: Option<Deployment>,
    /// What differs from the previous version, such as `code` or `secrets.API_KEY`.
    pub changes: Vec<String>,
    /// Those changes, with the values that may be shown.
    pub details: Vec<Detail>,
}

/// What a release does to one schedule.
pub struct ScheduleOutcome {
    /// The schedule's name.
    pub name: String,
    /// Whether it is added, changed, kept or removed.
    pub action: Action,
    /// What differs from the stored schedule.
    pub details: Vec<Detail>,
}

/// A release that is being put together.
pub(super) struct Plan {
    pub(super) release: NewRelease,
    pub(super) outcome: Outcome,
    /// The versions that differ from those they replace.
    new_versions: Vec<Checked>,
}

impl ReleaseDraft {
    /// Returns the draft of a release that deploys `types` and sets `schedules`.
    pub const fn new(types: BTreeMap<JobType, Draft>, schedules: Vec<ScheduleSpec>) -> Self {
        Self { types, schedules, is_whole_project: false, undoing: None, is_restoring: false }
    }

    pub(super) const fn is_rollback(&self) -> bool {
        self.is_restoring || self.undoing.is_some()
    }

    /// Returns the names of its job types, including those that its schedules use.
    pub fn job_types(&self) -> impl Iterator<Item = &str> {
        let removed = self.undoing.iter().flat_map(|undoing| &undoing.removed_types).map(|(job_type, _)| job_type);
        let deployed = self.types.keys().chain(removed).map(JobType::as_str);
        deployed.chain(self.schedules.iter().map(|spec| spec.job_type.as_str()))
    }
}

impl Deployer<'_> {
    /// Stores `draft` as one release, unless it changes nothing. A dry run stores nothing.
    ///
    /// `is_awaited` says whether a client is still waiting for the outcome. A release that nobody waits for isn't stored
    /// if another one of the same types has come since, because it would undo that one unnoticed.
    ///
    /// # Errors
    ///
    /// Fails if any part of the draft is invalid, exceeds its ceiling or doesn't load. Nothing is stored then.
    pub async fn release(
        &self,
        context: &WriteContext,
        draft: &ReleaseDraft,
        is_dry_run: bool,
        is_awaited: impl Fn() -> bool,
    ) -> Result<Outcome, DeployError> {
        let in_progress = match self.loader {
            Some(loader) if !is_dry_run => Some(loader.releases.begin(draft.job_types().map(str::to_owned).collect())),
            _ => None,
        };
        for earlier_tries in 0..MAX_TRIES {
            let Plan { release, mut outcome, new_versions } = self.plan(draft).await?;
            if release.contents.is_empty() && release.undoes.is_none() {
                return Ok(outcome);
            }
            match self.store.check_release(release.clone()).await? {
                Err(ReleaseRefusal::Outdated) => continue,
                Err(refusal) => return Err(self.explain(refusal, &release)),
                Ok(()) => {}
            }

            let purpose = if is_dry_run { Purpose::DryRun } else { Purpose::Deployment };
            for checked in &new_versions {
                let job_type = &checked.new.job_type;
                if let Some(plugin) = self.load(checked, purpose).await.map_err(|error| error.about(job_type))? {
                    self.check_payloads(draft, &release, job_type, &plugin).await?;
                }
            }
            self.check_new_schedules(draft, &release, &new_versions).await?;
            if is_dry_run {
                return Ok(outcome);
            }

            // A tenant may have been suspended while its code was loading.
            for version in &release.versions {
                ceiling(&version.job_type, &self.settings).map_err(|error| error.about(&version.job_type))?;
            }
            // A release that another daemon has stored shows only as an outdated try.
            let is_overtaken = earlier_tries > 0 || in_progress.as_ref().is_some_and(|own| own.is_overtaken());
            if is_overtaken && !is_awaited() {
                return Err(DeployError::Contended);
            }
            match self.store.release(context, release.clone()).await? {
                Err(ReleaseRefusal::Outdated) => {}
                Err(refusal) => return Err(self.explain(refusal, &release)),
                Ok(number) => {
                    outcome.number = Some(number);
                    return Ok(outcome);
                }
            }
        }
        Err(DeployError::Contended)
    }

    /// Returns the draft of a release that deploys a stored version again, with its settings and secrets.
    ///
    /// # Errors
    ///
    /// Returns [`DeployError::NoVersion`], or the store's error.
    pub async fn restoring(
        &self,
        job_type: &JobType,
        number: u64,
        precondition: Precondition,
    ) -> Result<ReleaseDraft, DeployError> {
        let versions = self.store.deployments(job_type.clone()).await?;
        let found = versions.into_iter().find(|deployment| deployment.version.number == number);
        let deployment = found.ok_or_else(|| DeployError::NoVersion(job_type.clone(), number))?;
        let types = [(job_type.clone(), Draft::of(deployment, precondition)?)].into();
        Ok(ReleaseDraft { is_restoring: true, ..ReleaseDraft::new(types, Vec::new()) })
    }

    /// Deletes every version of a type.
    ///
    /// # Errors
    ///
    /// Fails if the type isn't deployed, or the precondition doesn't hold.
    pub async fn undeploy(
        &self,
        context: &WriteContext,
        job_type: &JobType,
        precondition: &Precondition,
    ) -> Result<(), DeployError> {
        for _ in 0..MAX_TRIES {
            let newest = self.store.deployed_versions(job_type.clone()).await?.first().map(|version| version.digest);
            precondition.check(job_type, newest)?;
            let newest = newest.ok_or_else(|| DeployError::NotDeployed(job_type.clone()))?;
            if self.store.undeploy(context, job_type.clone(), newest).await? {
                return Ok(());
            }
        }
        Err(DeployError::Contended)
    }

    /// Compares `draft` with what is stored, and checks everything that needs no code.
    async fn plan(&self, draft: &ReleaseDraft) -> Result<Plan, DeployError> {
        let owner = self.owner_of(draft)?;
        let undoes = draft.undoing.as_ref().map(|undoing| undoing.number);
        let release = NewRelease {
            owner: owner.clone(),
            pattern: self.types.and_then(|types| types.iter().next().cloned()).unwrap_or_else(TypePattern::any),
            undoes,
            contents: ReleaseContents::default(),
            versions: Vec::new(),
            schedules: Vec::new(),
            types: self.types.cloned(),
            code: BTreeMap::new(),
        };
        let outcome = Outcome { number: None, owner: owner.clone(), undoes, types: Vec::new(), schedules: Vec::new() };
        let mut plan = Plan { release, outcome, new_versions: Vec::new() };

        let daemons = self.running_daemons().await?;
        let mut leftovers = BTreeMap::new();
        for (job_type, version) in &draft.types {
            let is_overridden = daemons.iter().any(|daemon| daemon.overrides(job_type.as_str()));
            if is_overridden || self.handler_of(job_type.as_str()).is_declared() {
                return Err(DeployError::FromFile(job_type.clone()).about(job_type));
            }
            let mut checked = self.check(job_type, version, &owner).await.map_err(|error| error.about(job_type))?;
            if checked.newest.is_none() {
                let quota = &mut checked.new.quota;
                if !leftovers.contains_key(&quota.pattern) {
                    leftovers.insert(quota.pattern.clone(), self.count_leftovers(&quota.pattern, draft).await?);
                }
                quota.max = quota.max.saturating_sub(leftovers[&quota.pattern]);
            }
            self.add_version(&mut plan, checked);
        }
        self.plan_schedules(&mut plan, draft).await?;
        if let Some(undoing) = &draft.undoing {
            for (job_type, precondition) in &undoing.removed_types {
                self.remove_type(&mut plan, job_type, precondition).await?;
            }
        }

        let is_missing = |checked: &&Checked| matches!(checked.code.source, Source::Missing);
        let missing: BTreeSet<_> =
            plan.new_versions.iter().filter(is_missing).map(|checked| checked.code.digest).collect();
        if missing.is_empty() { Ok(plan) } else { Err(DeployError::MissingCode(missing.into_iter().collect())) }
    }

    pub(super) fn owner_of(&self, draft: &ReleaseDraft) -> Result<CodeOwner, DeployError> {
        if let Some(undoing) = &draft.undoing {
            return Ok(undoing.owner.clone());
        }
        let owner = |name| {
            self.settings.resolve(name).tenant().map_or(CodeOwner::Operator, |it| CodeOwner::Tenant(it.name.clone()))
        };
        let mut owners: BTreeSet<CodeOwner> = draft.job_types().map(owner).collect();
        if owners.len() > 1 {
            let message = "a release can't have a tenant's types together with others; deploy them separately";
            return Err(DeployError::Invalid(message.to_owned()));
        }
        Ok(owners.pop_first().unwrap_or(CodeOwner::Operator))
    }

    fn add_version(&self, plan: &mut Plan, checked: Checked) {
        let Checked { new, code, newest, changes, .. } = &checked;
        let job_type = new.job_type.clone();
        if !checked.is_new() {
            let deployment = newest.clone();
            let kept =
                TypeOutcome { job_type, action: Action::Keep, deployment, changes: Vec::new(), details: Vec::new() };
            return plan.outcome.types.push(kept);
        }

        let number = newest.as_ref().map_or(1, |newest| newest.version.number + 1);
        let version = DeployedVersion { job_type: job_type.clone(), number, digest: new.spec.digest };
        plan.release.contents.types.push(TypeChange {
            name: job_type.to_string(),
            before: newest.as_ref().map(|newest| VersionId::from(&newest.version)),
            after: Some(VersionId::from(&version)),
            changes: changes.clone(),
        });
        plan.release.versions.push(new.clone());
        if let Source::Given(bytes) = &code.source {
            plan.release.code.insert(code.digest, bytes.clone());
        }

        let before = newest.as_ref().map(|newest| &newest.spec);
        plan.outcome.types.push(TypeOutcome {
            action: if newest.is_some() { Action::Change } else { Action::Add },
            details: changes::details(&job_type, before, &new.spec, changes, &self.settings),
            changes: changes.clone(),
            deployment: Some(Deployment {
                version,
                spec: new.spec.clone(),
                code_len: code.len,
                deployed_at: self.store.now(),
                deployed_by: String::new(),
            }),
            job_type,
        });
        plan.new_versions.push(checked);
    }

    async fn remove_type(
        &self,
        plan: &mut Plan,
        job_type: &JobType,
        precondition: &Precondition,
    ) -> Result<(), DeployError> {
        let versions = self.store.deployed_versions(job_type.clone()).await?;
        let Some(newest) = versions.first() else { return Ok(()) };
        precondition.check(job_type, Some(newest.digest))?;

        let name = job_type.to_string();
        plan.release.contents.types.push(TypeChange {
            name,
            before: Some(newest.into()),
            after: None,
            changes: Vec::new(),
        });
        plan.outcome.types.push(TypeOutcome {
            job_type: job_type.clone(),
            action: Action::Remove,
            deployment: None,
            changes: Vec::new(),
            details: Vec::new(),
        });
        Ok(())
    }

    async fn running_daemons(&self) -> Result<Vec<Daemon>, DeployError> {
        let mut running = self.store.daemons().await?;
        running.retain(|daemon| daemon.is_running(self.store.now()));
        Ok(running)
    }

    fn handler_of(&self, name: &str) -> HandlerSource {
        let resolved = self.settings.resolve(name);
        match self.loader {
            Some(loader) => resolved.handler(&*loader.registry),
            None => resolved.handler(&PluginTypes::read(&self.settings.plugins)),
        }
    }

    /// Counts the types under the ceiling of `pattern`, other than those of `draft`, that have no handler but have
    /// waiting jobs or are paused. Daemons keep track of these, so deleting types must not allow an unlimited
    /// number of them.
    async fn count_leftovers(&self, pattern: &TypePattern, draft: &ReleaseDraft) -> Result<u64, DeployError> {
        let waiting = self.store.types_with_waiting_jobs(pattern.clone()).await?;
        let states = self.store.types().await?.by_type;
        let paused = states.into_iter().filter(|(_, state)| state.pause.is_some()).map(|(name, _)| name);
        let mut names: BTreeSet<String> = waiting.into_iter().chain(paused).collect();
        names.retain(|name| {
            let is_under_pattern = self.settings.resolve(name).ceiling().is_some_and(|(own, _)| own == *pattern);
            !draft.types.contains_key(name.as_str())
                && is_under_pattern
                && self.handler_of(name) == HandlerSource::Deployment
        });
        if !names.is_empty() {
            for deployed in self.store.deployed_types(pattern.clone()).await? {
                names.remove(deployed.job_type.as_str());
            }
        }
        Ok(names.len() as u64)
    }

    fn explain(&self, refusal: ReleaseRefusal, release: &NewRelease) -> DeployError {
        match refusal {
            ReleaseRefusal::Outdated => DeployError::Contended,
            ReleaseRefusal::OverQuota(job_type) => match ceiling(&job_type, &self.settings) {
                Ok((pattern, ceiling)) => {
                    DeployError::TooManyTypes { pattern, max: ceiling.max_types }.about(&job_type)
                }
                Err(error) => error.about(&job_type),
            },
            ReleaseRefusal::Schedule(name, refusal) => {
                let new = release.schedules.iter().find(|new| new.spec.name == name);
                DeployError::schedule(&name, refusal, new.and_then(|new| new.quota.as_ref()))
            }
        }
    }
}
