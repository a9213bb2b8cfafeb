//! What the migration from jobq 0.3.0 does to a queue's rows.

use jobq_queue::{CodeOwner, Deployment, Digest, Status, TenantName};

use super::OldQueue;
use crate::store::job_type;

#[test]
async fn the_jobs_and_the_deployment_are_kept() {
    let queue = OldQueue::restore("0.3.0").await;
    let token = queue.blob(&[0; 32]);
    let tenant =
        format!("INSERT INTO jobs__tenants SELECT 'shop', 'free', {token}, false, false, min(created_at), 1 FROM jobs");
    queue.execute(&tenant).await;
    let store = queue.upgrade().unwrap();

    let counts = store.counts().await.unwrap();
    assert_eq!(counts[&Status::Pending], 7);
    for status in [Status::Running, Status::Failed, Status::Completed, Status::Dead, Status::Cancelled] {
        assert_eq!(counts[&status], 1, "{status:?}");
    }
    let [Deployment { version, spec, code_len, .. }] =
        store.deployments(job_type("shop.order")).await.unwrap().try_into().unwrap();
    let code = store.deployed_code(version.job_type.clone(), version.digest).await.unwrap().unwrap();
    assert_eq!((Digest::of(&code), code.len() as u64), (spec.code_digest, code_len));
    let owner = CodeOwner::Tenant(TenantName::parse("shop").unwrap());
    assert_eq!(store.versions_with_code(owner, spec.code_digest).await.unwrap(), [version]);
}
