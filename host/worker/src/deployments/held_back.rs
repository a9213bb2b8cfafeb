//! Keeps the types that can't start a job from taking the active places of those that can.

use std::collections::BTreeMap;

use jobq_queue::policy::limits::Gate;
use jobq_queue::{Store, StoreError, TenantName, WaitingTypes};

use crate::JobTypes;
use crate::machine::active_types::TURN;

/// Treats a type as not due if a pause, or its tenant's rate, holds it back for more than a whole turn. It is due again
/// one turn before that ends.
pub(super) async fn postpone_held_back(
    store: &dyn Store,
    job_types: &JobTypes,
    waiting: &mut WaitingTypes,
) -> Result<(), StoreError> {
    let mut quotas = BTreeMap::new();
    for job_type in &waiting.due {
        if let Some(tenant) = job_types.resolve(job_type.as_str()).tenant() {
            quotas.insert(tenant.name.clone(), job_types.resolve(job_type.as_str()).options.queue_limits.total);
        }
    }
    let gates = store.tenant_gates(quotas).await?;
    let states = store.types().await?;

    for job_type in std::mem::take(&mut waiting.due) {
        let gate = TenantName::owner_of(job_type.as_str()).and_then(|name| gates.get(name));
        let until = match (states.pause_of(job_type.as_str()), gate) {
            (Some(pause), _) => pause.until,
            (None, Some(Gate::Closed(Some(until)))) => Some(*until),
            (None, _) => Some(waiting.now),
        };
        let Some(due_at) = until.map(|until| until.before(TURN)) else { continue };
        if due_at > waiting.now {
            waiting.add_later(due_at);
        } else {
            waiting.due.insert(job_type);
        }
    }
    Ok(())
}
