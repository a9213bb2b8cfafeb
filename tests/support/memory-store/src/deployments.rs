//! The versions of deployed job types.

use jobq_queue::{
    Deployed, DeployedVersion, Deployment, Digest, JobType, NewDeployment, Timestamp, TypeLimits, TypePattern,
};

use crate::table::Table;

impl Table {
    pub(crate) fn newest_secrets(&self) -> Option<(JobType, Vec<u8>)> {
        let all = self.deployed.values().flatten().map(|(deployment, _)| deployment);
        let with_secrets = all.filter(|deployment| !deployment.spec.secret_names.is_empty());
        let newest = with_secrets.max_by_key(|it| (it.deployed_at, &it.version.job_type, it.version.number))?;
        Some((newest.version.job_type.clone(), newest.spec.sealed_secrets.clone()))
    }

    pub(crate) fn deploy(&mut self, deployment: NewDeployment, author: &str, now: Timestamp) -> Deployed {
        let NewDeployment { job_type, spec, code, replaces, quota } = deployment;
        let newest = self.deployments(&job_type).into_iter().next().map(|newest| newest.version);
        if newest.as_ref().map(|version| version.digest) != replaces {
            return Deployed::Outdated;
        }
        if newest.is_none() && self.deployed_types(&quota.pattern).len() as u64 >= quota.max {
            return Deployed::OverQuota;
        }

        let digest = spec.digest;
        let version = DeployedVersion {
            job_type: job_type.clone(),
            number: newest.map_or(1, |version| version.number + 1),
            digest,
        };
        let code_len = code.len() as u64;
        let stored = Deployment { version, spec, code_len, deployed_at: now, deployed_by: author.to_owned() };
        let versions = self.deployed.entry(job_type.clone()).or_default();
        versions.insert(0, (stored, code));
        versions.truncate(Deployment::KEPT as usize);

        self.activate_version(&job_type, digest, now);
        Deployed::Stored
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
        self.deployed.get(job_type).into_iter().flatten().map(|(stored, _)| stored.clone()).collect()
    }

    pub(crate) fn deployed_types(&self, pattern: &TypePattern) -> Vec<DeployedVersion> {
        let types = self.deployed.keys().filter(|job_type| pattern.matches(job_type.as_str()));
        types.filter_map(|job_type| self.deployments(job_type).into_iter().next()).map(|it| it.version).collect()
    }

    pub(crate) fn deployed_code(&self, job_type: &JobType, digest: Digest) -> Option<Vec<u8>> {
        let (_, code) = self.deployed.get(job_type)?.iter().find(|(stored, _)| stored.spec.digest == digest)?;
        Some(code.clone())
    }
}
