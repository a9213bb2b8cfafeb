//! Authorises the jobs of one request, after looking up the parents that they name.

use std::collections::BTreeSet;

use jobq_config::Settings;
use jobq_queue::{Id, Inspector, Job, NewJob, StoreError, TenantName};
use jobq_worker::authorization::{Caller, Denial, Facts, Parent, authorize};
use thiserror::Error;

use crate::api::{Code, Failure};

/// Why the jobs of a request weren't authorised.
#[derive(Debug, Error)]
pub(crate) enum AuthorizeError {
    /// The job with this zero-based index breaks a rule.
    #[error("{1}")]
    Denied(usize, Denial),
    /// A parent couldn't be looked up.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Returns the tenants that own `types`. A write that adds something to those types must
/// [require](jobq_queue::WriteContext::required_tenants) them.
pub(crate) fn owners<'t>(types: impl IntoIterator<Item = &'t str>, settings: &Settings) -> Vec<TenantName> {
    let tenants = types.into_iter().filter_map(|job_type| settings.resolve(job_type).tenant());
    let names: BTreeSet<TenantName> = tenants.map(|tenant| tenant.name.clone()).collect();
    names.into_iter().collect()
}

/// Checks that `caller` may create all of `jobs`. A job may name an earlier one as its parent. A parent that is named
/// by an alias gets its own id.
///
/// # Errors
///
/// Fails at the first job that is denied, or if the store fails.
pub(crate) async fn authorize_all(
    caller: &Caller,
    jobs: &mut [NewJob],
    store: &dyn Inspector,
    settings: &Settings,
) -> Result<(), AuthorizeError> {
    let mut facts = Facts::default();
    for (index, job) in jobs.iter_mut().enumerate() {
        for dependency in &mut job.after {
            let id = &mut dependency.parent;
            if facts.parents.contains_key(id) {
                continue;
            }
            // One missing parent is enough to refuse the job. Stopping here keeps a list of made-up ids cheap.
            let Some(parent) = find_parent(store, id).await? else { break };
            id.clone_from(&parent.id);
            facts.parents.insert(id.clone(), parent.into());
        }
        authorize(caller, job, &facts, &settings.worker.job_types)
            .map_err(|denial| AuthorizeError::Denied(index, denial))?;
        facts.earlier.count(job);
        facts.parents.insert(job.id.clone(), Parent::Sibling);
    }
    Ok(())
}

async fn find_parent(store: &dyn Inspector, id: &Id) -> Result<Option<Job>, StoreError> {
    if let Some(parent) = store.find(id).await? {
        return Ok(Some(parent));
    }
    let Some(holder) = store.alias(id).await? else { return Ok(None) };
    store.find(&holder).await
}

impl From<Denial> for Failure {
    fn from(denial: Denial) -> Self {
        let code = match denial {
            Denial::FinishedParent(..) | Denial::Suspended(_) => Code::Conflict,
            Denial::NotDeployed(_) => Code::NotFound,
            Denial::DiskReserve { .. } => Code::Conflict,
            _ => Code::Usage,
        };
        let failure = Self::new(code, denial.to_string());
        match denial.hint() {
            Some(hint) => failure.hint(hint),
            None => failure,
        }
    }
}
