//! Warns about waiting jobs that no running daemon or worker would ever start. Only plain SQL and clients with a
//! connection can enqueue a misspelt type, so nothing else tells their authors.

use std::collections::{BTreeMap, BTreeSet};

use jobq_queue::{
    Daemon, ExternalWorker, JobType, PluginState, Status, StoreError, TenantName, Timestamp, TypeOverview, TypePattern,
};

use crate::state::PoolState;

/// The most types that one round warns about, so that made-up names can't flood the log.
const MAX_WARNINGS: usize = 10;

/// Remembers which types have been reported, until they are served or have no waiting job.
#[derive(Default)]
pub(super) struct UnservedTypes {
    reported: BTreeSet<String>,
}

impl UnservedTypes {
    /// Logs a warning for each type in `backlog` that nobody serves, unless it has been reported.
    pub(super) async fn report(&mut self, pool: &PoolState, backlog: &[TypeOverview]) -> Result<(), StoreError> {
        let mut unserved = BTreeMap::new();
        let waiting: Vec<&TypeOverview> = backlog.iter().filter(|overview| is_only_waiting(overview)).collect();
        if !waiting.is_empty() {
            let now = pool.store.now();
            let mut daemons = pool.store.daemons().await?;
            daemons.retain(|daemon| daemon.is_running(now));
            let deployed = pool.store.deployed_types(TypePattern::any()).await?;
            let deployed: BTreeSet<&JobType> = deployed.iter().map(|version| &version.job_type).collect();
            for overview in waiting {
                let name = overview.job_type.as_str();
                let is_deployed = JobType::parse(name).is_ok_and(|job_type| deployed.contains(&job_type));
                let is_of_tenant = pool.job_types.load().resolve(name).tenant().is_some();
                let handlers = Handlers { name, is_deployed, is_of_tenant };
                unserved.extend(handlers.obstacle(&daemons, overview, now).map(|obstacle| (name, obstacle)));
            }
        }

        self.reported.retain(|name| unserved.contains_key(name.as_str()));
        unserved.retain(|name, _| !self.reported.contains(*name));
        for (name, obstacle) in unserved.into_iter().take(MAX_WARNINGS) {
            tracing::warn!(r#type = name, "jobs of the type `{name}` are waiting, but {obstacle}");
            self.reported.insert(name.to_owned());
        }
        Ok(())
    }
}

/// A type with a running job is served.
fn is_only_waiting(overview: &TypeOverview) -> bool {
    let has = |status| overview.counts.get(&status).is_some_and(|count| *count > 0);
    !has(Status::Running) && (has(Status::Pending) || has(Status::Failed))
}

/// Where the handler of one type may be.
struct Handlers<'a> {
    name: &'a str,
    is_deployed: bool,
    is_of_tenant: bool,
}

impl Handlers<'_> {
    /// Returns why none of the `daemons` would start the type's jobs, and what to do about that.
    fn obstacle(&self, daemons: &[Daemon], overview: &TypeOverview, now: Timestamp) -> Option<&'static str> {
        let plugins = daemons.iter().flat_map(|daemon| &daemon.plugins).filter(|plugin| plugin.job_type == self.name);
        let states: Vec<PluginState> = plugins.map(|plugin| plugin.state).collect();
        if states.contains(&PluginState::External) {
            let mut workers = daemons.iter().flat_map(|daemon| &daemon.external_workers);
            let has_worker = workers.any(|worker| worker.types.iter().any(|name| name == self.name));
            let is_overdue = overview.oldest_due.is_some_and(|due| now.since(due) > ExternalWorker::SILENT);
            return if is_overdue && !has_worker { Some("no worker has asked for them; start one") } else { None };
        }
        // A daemon reports a handler that doesn't load when it tries to.
        let has_file = states.iter().any(|state| *state != PluginState::Missing);
        if has_file || (self.is_deployed && daemons.iter().any(|daemon| self.has_ceiling_in(daemon))) {
            return None;
        }
        Some("no running daemon has a handler for it; add one, or check the name and cancel them")
    }

    fn has_ceiling_in(&self, daemon: &Daemon) -> bool {
        daemon.settings.served_patterns.iter().any(|pattern| match pattern.as_str() {
            TenantName::SELF => self.is_of_tenant,
            pattern => TypePattern::parse(pattern).is_ok_and(|pattern| pattern.matches(self.name)),
        })
    }
}
