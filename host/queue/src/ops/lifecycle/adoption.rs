//! Gives rules to the attempts that were running in a queue from before 0.2.0, which stored none.

use std::time::Duration;

use super::rules_column;
use crate::ops::indexes::from_index;
use crate::ops::set_aside;
use crate::sql::{Result, Sql, Tx, sql};
use crate::{JobRef, RulesOf};

/// On SQLite, a column without rules is padded with spaces.
const WITHOUT_RULES: Sql =
    sql!("SELECT seq, type", from_index!(running), "AND worker IS NOT NULL AND coalesce(trim(rules), '') = ''");

const ADOPT: Sql = sql!(r#"UPDATE "jobs" SET rules = $2 WHERE seq = $1 AND coalesce(trim(rules), '') = ''"#);

/// Returns the running jobs that have no rules, with their types.
pub(crate) async fn without_rules(tx: &dyn Tx) -> Result<Vec<(JobRef, String)>> {
    tx.all(WITHOUT_RULES, &[], |row| Ok((row.get("seq")?, row.get("type")?))).await
}

pub(crate) async fn adopt(tx: &dyn Tx, lease: Duration, rules_of: &RulesOf) -> Result<()> {
    for (job, job_type) in without_rules(tx).await? {
        let rules = rules_column::encode(lease, &rules_of(&job_type));
        set_aside::one(tx, "store its rules", job, tx.execute(ADOPT, &[&job, &rules])).await?;
    }
    Ok(())
}
