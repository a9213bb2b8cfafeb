//! The versions of deployed job types.

use std::sync::Arc;

use jobq_queue::{
    CodeOwner, Daemon, DeployedVersion, Deployment, Digest, JobType, NewDeployment, NewRelease, NewSchedule, Release,
    ReleaseRefusal, ScheduleRefusal, Timestamp, TypeChange, TypeLimits, TypePattern, VersionId,
};

use crate::table::Table;

/// A version, with its owner and its code.
#[derive(Clone, Debug)]
pub(crate) struct StoredVersion {
    pub(crate) deployment: Deployment,
    owner: CodeOwner,
    code: Option<Arc<[u8]>>,
}

impl Table {
    pub(crate) fn newest_secrets(&self) -> Option<(JobType, Vec<u8>)> {
        let all = self.deployed.values().flatten().map(|stored| &stored.deployment);
        let with_secrets = all.filter(|deployment| !deployment.spec.secret_names.is_empty());
        let newest = with_secrets.max_by_key(|it| (it.deployed_at, &it.version.job_type, it.version.number))?;
        Some((newest.version.job_type.clone(), newest.spec.sealed_secrets.clone()))
    }

    pub(crate) fn check_release(&self, release: &NewRelease, daemons: &[Daemon]) -> Result<(), ReleaseRefusal> {
        let history = self.releases(&release.owner, u64::MAX, usize::MAX);
        let is_in_effect = |number| history.iter().any(|old| old.number == number && old.undone_by.is_none());
        let is_current = |change: &TypeChange| {
            let versions = self.deployed.get(change.name.as_str()).into_iter().flatten();
            versions.map(|stored| VersionId::from(&stored.deployment.version)).next() == change.before
        };
        let has_code = |version: &NewDeployment| !version.spec.has_code() || self.code_for(release, version).is_some();
        if !release.undoes.is_none_or(is_in_effect)
            || !release.contents.types.iter().all(is_current)
            || !release.versions.iter().all(has_code)
        {
            return Err(ReleaseRefusal::Outdated);
        }

        let mut types: Vec<&JobType> = self.deployed.keys().collect();
        for NewDeployment { job_type, quota, .. } in release.added_types() {
            if types.iter().filter(|name| quota.pattern.matches(name.as_str())).count() as u64 >= quota.max {
                return Err(ReleaseRefusal::OverQuota(job_type.clone()));
            }
            types.push(job_type);
        }

        let mut scheduled: Vec<&str> = self.schedules.values().map(|schedule| &*schedule.spec.job_type).collect();
        for change in &release.contents.schedules {
            let refused = |refusal| ReleaseRefusal::Schedule(change.name.clone(), refusal);
            let old = self.schedules.get(&change.name);
            old.map_or(Ok(()), |old| old.check_owner(release.types.as_ref(), daemons)).map_err(refused)?;
            if old.map(|old| &old.spec) != change.before.as_ref() {
                return Err(ReleaseRefusal::Outdated);
            }
            let Some(new) = release.schedules.iter().find(|new| new.spec.name == change.name) else { continue };
            let Some(quota) = new.quota_to_check(old) else { continue };
            if scheduled.iter().filter(|name| quota.pattern.matches(name)).count() as u64 >= quota.max {
                return Err(refused(ScheduleRefusal::OverQuota));
            }
            scheduled.push(&new.spec.job_type);
        }
        Ok(())
    }

    /// Stores a release that has passed [`check_release`](Self::check_release), and returns its number.
    pub(crate) fn release(&mut self, release: NewRelease, author: &str, now: Timestamp) -> u64 {
        let code: Vec<_> = release.versions.iter().map(|version| self.code_for(&release, version)).collect();
        let NewRelease { owner, pattern, undoes, contents, versions, schedules, .. } = release;
        for (NewDeployment { job_type, spec, code_len, limits, .. }, code) in versions.into_iter().zip(code) {
            let number = self.deployments(&job_type).first().map_or(1, |newest| newest.version.number + 1);
            let version = DeployedVersion { job_type: job_type.clone(), number, digest: spec.digest };
            self.activate_version(&job_type, spec.digest, now);
            self.set_limits(&[(job_type.clone(), limits)], now);
            let deployment = Deployment { version, spec, code_len, deployed_at: now, deployed_by: author.to_owned() };
            let stored = self.deployed.entry(job_type).or_default();
            stored.insert(0, StoredVersion { deployment, owner: owner.clone(), code });
            stored.truncate(Deployment::KEPT as usize);
        }
        for change in contents.types.iter().filter(|change| change.after.is_none()) {
            let newest = self.deployed[change.name.as_str()][0].deployment.version.clone();
            self.undeploy(&newest.job_type, newest.digest, now);
        }
        for new in schedules {
            _ = self.put_schedule(NewSchedule { types: None, quota: None, ..new }, &[]);
        }
        for change in &contents.schedules {
            if change.after.is_none() {
                self.schedules.remove(&change.name);
            } else if let Some(schedule) = self.schedules.get_mut(&change.name) {
                schedule.deployed_with = change.deployed_with_after.clone();
                if change.is_paused {
                    schedule.paused_at.get_or_insert(now);
                }
            }
        }

        let history = self.releases.entry(owner).or_default();
        let number = history.first().map_or(1, |(latest, _)| latest.number + 1);
        for (undone, _) in history.iter_mut().filter(|(old, _)| Some(old.number) == undoes) {
            undone.undone_by = Some(number);
        }
        let released_by = author.to_owned();
        history.insert(
            0,
            (Release { number, released_at: now, released_by, undoes, undone_by: None, contents }, pattern.clone()),
        );
        let mut kept = 0;
        history.retain(|(_, own)| {
            kept += u64::from(*own == pattern);
            *own != pattern || kept <= Release::KEPT
        });
        number
    }

    fn code_for(&self, release: &NewRelease, version: &NewDeployment) -> Option<Arc<[u8]>> {
        let digest = version.spec.code_digest;
        let stored = || self.with_code(&release.owner, digest).find_map(|stored| stored.code.clone());
        release.code.get(&digest).cloned().or_else(stored)
    }

    pub(crate) fn with_code(&self, owner: &CodeOwner, code: Digest) -> impl Iterator<Item = &StoredVersion> {
        let all = self.deployed.values().flatten();
        all.filter(move |stored| stored.owner == *owner && stored.deployment.spec.code_digest == code)
    }

    pub(crate) fn releases(&self, owner: &CodeOwner, before: u64, limit: usize) -> Vec<Release> {
        let all = self.releases.get(owner).into_iter().flatten().map(|(release, _)| release);
        all.filter(|release| release.number < before).take(limit).cloned().collect()
    }

    pub(crate) fn undeploy(&mut self, job_type: &JobType, newest: Digest, now: Timestamp) -> bool {
        if self.deployments(job_type).first().is_none_or(|deployment| deployment.version.digest != newest) {
            return false;
        }
        self.deployed.remove(job_type);
        self.versions.remove(job_type);
        self.set_limits(&[(job_type.clone(), TypeLimits::default())], now);
        true
    }

    pub(crate) fn deployments(&self, job_type: &JobType) -> Vec<Deployment> {
        self.deployed.get(job_type).into_iter().flatten().map(|stored| stored.deployment.clone()).collect()
    }

    pub(crate) fn deployed_types(&self, pattern: &TypePattern) -> Vec<DeployedVersion> {
        let types = self.deployed.keys().filter(|job_type| pattern.matches(job_type.as_str()));
        types.filter_map(|job_type| self.deployments(job_type).into_iter().next()).map(|it| it.version).collect()
    }

    pub(crate) fn deployed_code(&self, job_type: &JobType, digest: Digest) -> Option<Vec<u8>> {
        let stored = self.deployed.get(job_type)?.iter().find(|stored| stored.deployment.spec.digest == digest)?;
        stored.code.as_deref().map(<[u8]>::to_vec)
    }
}
