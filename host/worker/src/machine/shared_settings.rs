//! Decides which of the settings that daemons share a daemon writes to the queue: schedules, limits and lifetimes.
//!
//! Of the running daemons that define a setting, the last to load wins, except that the longest retention does. If none
//! of them is running, the stored setting stays, because its daemon may be restarting. It is removed only when a reload
//! drops it, or when a running daemon serves the same types from deployments.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jobq_queue::{
    Daemon, JobType, Lifetime, PluginReport, PluginSource, Remedy, Retention, Schedule, ScheduleSpec, SettingsProblem,
    TenantName, TypeLimits, TypePattern, TypeStates,
};
use jobq_sandbox::table_of;

use crate::{HandlerSource, PluginFiles, WorkerOptions};

const LONGER_RETENTION: &str = "some finished jobs are kept for longer than this daemon's `[retention]` says, because \
    another daemon has set a longer period. To shorten it, set the period explicitly on every daemon, and reload";

/// What the queue holds.
pub(crate) struct Stored {
    pub(crate) schedules: Vec<Schedule>,
    pub(crate) types: TypeStates,
    pub(crate) lifetimes: BTreeMap<TypePattern, Lifetime>,
    /// The types that have the lifetime of a file or a table, but that this daemon serves from a deployment.
    pub(crate) deployed: Vec<JobType>,
    /// The [`Plan::default_retention`] of this daemon's previous plan, which only the daemon itself holds.
    pub(crate) default_retention: Retention,
}

/// A daemon's settings, as it has announced them to the others.
#[derive(Clone)]
pub(crate) struct Announced {
    pub(crate) options: Arc<WorkerOptions>,
    /// The result of [`defined_limits`].
    pub(crate) limits: BTreeMap<JobType, TypeLimits>,
    pub(crate) report: Daemon,
}

/// A daemon among the others on its queue.
pub(crate) struct Member<'a> {
    pub(crate) own: &'a Announced,
    /// The settings for which it last wrote, unless it has just started.
    pub(crate) previous: Option<&'a Announced>,
    /// The other running daemons.
    pub(crate) others: &'a [Daemon],
}

/// What a daemon writes, and what it leaves.
#[derive(Debug, Default)]
pub(crate) struct Plan {
    pub(crate) schedules: Vec<ScheduleSpec>,
    pub(crate) removed_schedules: Vec<String>,
    pub(crate) limits: Vec<(JobType, TypeLimits)>,
    pub(crate) lifetimes: BTreeMap<TypePattern, Lifetime>,
    pub(crate) removed_lifetimes: Vec<TypePattern>,
    /// The retention of the types that have no lifetime.
    pub(crate) default_retention: Retention,
    /// Whether the other daemons must learn of this one's retention, even if no lifetime changes.
    pub(crate) is_retention_new: bool,
    /// Whether another daemon keeps one of this daemon's settings from being in effect.
    pub(crate) is_overruled: bool,
    /// Describes each stored setting that stays, although this daemon's settings differ.
    pub(crate) warnings: BTreeSet<String>,
    /// The limits that hold back this daemon's types, although no running daemon defines them.
    pub(crate) problems: Vec<SettingsProblem>,
}

impl Member<'_> {
    pub(crate) fn plan(&self, stored: &Stored) -> Plan {
        let mut plan = Plan::default();
        if let Some(specs) = &self.own.options.schedules {
            self.plan_schedules(specs, &stored.schedules, &mut plan);
        }
        self.plan_limits(&stored.types, &mut plan);
        self.plan_lifetimes(stored, &mut plan);
        self.plan_removed_overrides(&stored.deployed, &mut plan);
        self.plan_removed_patterns(&stored.lifetimes, &mut plan);
        plan
    }

    fn plan_schedules(&self, specs: &[ScheduleSpec], stored: &[Schedule], plan: &mut Plan) {
        let configured = stored.iter().filter(|schedule| schedule.is_from_settings);
        let mut unmatched: BTreeMap<&String, &Schedule> = configured.map(|it| (&it.spec.name, it)).collect();
        for spec in specs {
            let name = &spec.name;
            if unmatched.remove(name).is_some_and(|schedule| schedule.spec == *spec) {
                continue;
            }
            match self.winner(|daemon| daemon.schedules.contains(name)) {
                Some(winner) => plan.overrule(&format!("schedule `{name}`"), winner),
                None => plan.schedules.push(spec.clone()),
            }
        }

        let previous = self.previous.and_then(|previous| previous.options.schedules.as_deref()).unwrap_or_default();
        for name in unmatched.into_keys() {
            if self.others.iter().any(|daemon| daemon.schedules.contains(name)) {
                continue;
            }
            if previous.iter().any(|spec| spec.name == *name) {
                plan.removed_schedules.push(name.clone());
            } else {
                plan.warnings.insert(format!(
                    "schedule `{name}` enqueues nothing, because no running daemon defines it; it is kept in case its \
                     daemon returns. To remove it, run `jobq schedule delete {name}`"
                ));
            }
        }
    }

    fn plan_limits(&self, stored: &TypeStates, plan: &mut Plan) {
        let stored_limits = |name: &str| stored.by_type.get(name).map(|state| state.limits).unwrap_or_default();
        for (job_type, &limits) in &self.own.limits {
            let name = job_type.to_string();
            if limits == stored_limits(&name) {
                continue;
            }
            match self.winner(|daemon| daemon.settings.limited_types.contains(&name)) {
                Some(winner) => plan.overrule(&format!("the limits of `{name}`"), winner),
                None => plan.limits.push((job_type.clone(), limits)),
            }
        }

        for (name, state) in &stored.by_type {
            let is_defined = self.own.options.job_types.resolve(name).has_table()
                || self.own.limits.contains_key(name.as_str())
                || self.others.iter().any(|daemon| daemon.settings.limited_types.contains(name));
            if is_defined || state.limits.is_unlimited() {
                continue;
            }
            if let Some(job_type) = self.dropped(name) {
                plan.limits.push((job_type.clone(), TypeLimits::default()));
            } else if serves(&self.own.report, name) {
                let message = format!(
                    "`{name}` keeps its limits ({}), although no running daemon defines them; to remove them, add an \
                     empty {} to the settings",
                    state.limits,
                    table_of(name)
                );
                plan.warnings.insert(message.clone());
                plan.problems.push(SettingsProblem { remedy: Remedy::Fix, job_type: Some(name.clone()), message });
            }
        }
    }

    /// Returns the type `name` if a reload has taken away the table or the ceiling that gave it its limits. A file that
    /// disappears from under its ceiling doesn't count, because a deployment may have taken its place.
    fn dropped(&self, name: &str) -> Option<&JobType> {
        let previous = self.previous?;
        let (job_type, _) = previous.limits.get_key_value(name)?;
        let has_ceiling = |announced: &Announced| announced.options.job_types.resolve(name).ceiling().is_some();
        if has_ceiling(previous) && has_ceiling(self.own) { None } else { Some(job_type) }
    }

    fn plan_lifetimes(&self, stored: &Stored, plan: &mut Plan) {
        let options = &self.own.options;
        let previous = self.previous.map(|previous| previous.options.retention);
        plan.is_retention_new = !self.others.is_empty() && previous != Some(options.retention);
        // Only loading the settings shortens a period, because a daemon that has stopped may only be restarting.
        let loaded_at = |announced: &Announced| announced.report.settings.loaded_at_ms;
        let unchanged = self.previous.filter(|previous| loaded_at(previous) == loaded_at(self.own));
        let settled: BTreeSet<&str> = unchanged.into_iter().flat_map(|it| served_types(&it.report)).collect();

        for name in served_types(&self.own.report) {
            let Ok(types) = TypePattern::parse(name) else { continue };
            let old = stored.lifetimes.get(name).copied();
            // A reload may return to the default from a period that this daemon had chosen.
            let left_by_others = old.map(|old| old.retention).filter(|old| Some(*old) != previous);
            let mut retention = options.retention_of(name, left_by_others, self.others);
            if let Some(old) = old
                && settled.contains(name)
            {
                retention = retention.longest(old.retention);
            }
            if retention != options.retention {
                plan.warnings.insert(LONGER_RETENTION.to_owned());
            }

            let is_deployed = !self.own.report.overrides(name);
            let start_within = if is_deployed { None } else { options.job_types.resolve(name).options.start_within };
            let mut lifetime = Lifetime { start_within, retention, is_deployed };
            if let Some(old) = old.filter(|old| Lifetime { retention, ..*old } != lifetime) {
                // A file or a table overrides a deployment, whichever daemon has loaded its settings last.
                let winner = self.winner(|daemon| serves(daemon, name) && (is_deployed || daemon.overrides(name)));
                if is_deployed && self.keeps_override(stored, name) {
                    lifetime = Lifetime { retention: retention.longest(old.retention), ..old };
                } else if let Some(winner) = winner {
                    plan.overrule(&format!("the `start_within` of `{name}`"), winner);
                    lifetime = Lifetime { retention, ..old };
                }
            }
            if old != Some(lifetime) {
                plan.lifetimes.insert(types, lifetime);
            }
        }

        let periods = stored.lifetimes.iter().map(|(types, old)| plan.lifetimes.get(types).unwrap_or(old).retention);
        plan.default_retention = options.retention_among(periods, self.others);
        if unchanged.is_some() {
            plan.default_retention = plan.default_retention.longest(stored.default_retention);
        }
    }

    /// Returns whether the type `name` has the lifetime of a file or a table, and no deployment takes over from that.
    fn keeps_override(&self, stored: &Stored, name: &str) -> bool {
        let has_override = stored.lifetimes.get(name).is_some_and(|lifetime| !lifetime.is_deployed);
        let is_deployed = stored.deployed.iter().any(|job_type| job_type.as_str() == name);
        has_override && (!is_deployed || self.is_overridden(name))
    }

    /// Removes the lifetimes of deployed types that are left over from a file or a table which no running daemon has.
    fn plan_removed_overrides(&self, deployed: &[JobType], plan: &mut Plan) {
        for job_type in deployed {
            if self.is_overridden(job_type.as_str()) {
                plan.is_overruled = true;
            } else if !serves(&self.own.report, job_type.as_str()) {
                plan.removed_lifetimes.push(job_type.into());
            }
        }
    }

    /// Removes the lifetimes of patterns that are narrower than this daemon's, unless a running daemon has them.
    fn plan_removed_patterns(&self, stored: &BTreeMap<TypePattern, Lifetime>, plan: &mut Plan) {
        for (types, lifetime) in stored {
            let name = types.as_str();
            let is_own = has_pattern(&self.own.report, name) || serves(&self.own.report, name);
            if !lifetime.is_deployed || is_own || !self.serves_all_of(name) {
                continue;
            }
            if self.others.iter().any(|daemon| has_pattern(daemon, name)) {
                plan.is_overruled = true;
            } else {
                plan.removed_lifetimes.push(types.clone());
            }
        }
    }

    /// Returns whether this daemon serves every deployed type that matches the pattern `name`.
    fn serves_all_of(&self, name: &str) -> bool {
        let own = &self.own.report;
        let has_tenant = self.own.options.job_types.resolve(name).tenant().is_some();
        if has_tenant && serves(own, TenantName::SELF) {
            return true;
        }
        // `self.*` stands for the types of tenants, which `*` doesn't include.
        name != TenantName::SELF && TypePattern::wildcards_of(name).any(|wider| serves(own, &wider))
    }

    fn is_overridden(&self, name: &str) -> bool {
        self.others.iter().any(|daemon| daemon.overrides(name))
    }

    /// Returns the last daemon to load of those that `define` a setting, unless that is this one.
    fn winner(&self, define: impl Fn(&Daemon) -> bool) -> Option<&Daemon> {
        let later = self.others.iter().filter(|daemon| load_order(daemon) > load_order(&self.own.report));
        later.filter(|daemon| define(daemon)).max_by_key(|daemon| load_order(daemon))
    }
}

impl Plan {
    fn overrule(&mut self, setting: &str, winner: &Daemon) {
        self.is_overruled = true;
        self.warnings.insert(format!(
            "{} has loaded its settings after this daemon, and decides {setting} for as long as it runs",
            winner.worker
        ));
    }
}

fn load_order(daemon: &Daemon) -> (i64, &str) {
    (daemon.settings.loaded_at_ms, &daemon.worker)
}

/// Returns the limits that `options` define: those of each table, and those that a file among the `plugins` inherits.
/// A table or a ceiling defines them even if only as unlimited. A deployment's limits are written when it is loaded.
///
/// Rejected settings don't count, because they may lack a limit that the other daemons rely on.
pub(crate) fn defined_limits(
    options: &WorkerOptions,
    plugins: &[PluginReport],
    files: &(impl PluginFiles + ?Sized),
) -> BTreeMap<JobType, TypeLimits> {
    let with_table = options.job_types.tables().map(|(job_type, _)| job_type.clone());
    let reported = plugins.iter().filter_map(|plugin| JobType::parse(&plugin.job_type).ok());
    let mut defined = BTreeMap::new();
    for job_type in with_table.chain(reported) {
        let resolved = options.job_types.resolve(job_type.as_str());
        let limits = resolved.options.queue_limits;
        let inherits_limits = resolved.ceiling().is_some() || !limits.is_unlimited();
        let is_defined = resolved.has_table() || (inherits_limits && resolved.handler(files) == HandlerSource::File);
        let is_served = resolved.options.is_external || options.types.includes(job_type.as_str());
        if is_defined && is_served && !resolved.options.is_out_of_service {
            defined.insert(job_type.clone(), limits);
        }
    }
    defined
}

fn has_pattern(daemon: &Daemon, name: &str) -> bool {
    daemon.settings.served_patterns.iter().any(|pattern| pattern == name)
}

fn serves(daemon: &Daemon, name: &str) -> bool {
    served_types(daemon).any(|served| served == name)
}

/// Returns the types that `daemon` has a working handler for. Deployed types come and go, so their pattern stands for
/// them.
pub(crate) fn served_types(daemon: &Daemon) -> impl Iterator<Item = &str> {
    let is_served = |plugin: &&PluginReport| {
        plugin.is_working() && (plugin.source != PluginSource::Deployment || has_pattern(daemon, &plugin.job_type))
    };
    daemon.plugins.iter().filter(is_served).map(|plugin| plugin.job_type.as_str())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use jobq_queue::{PluginState, Retention, RetentionByType, SettingsReport, Timestamp, TypeSet};

    use super::*;
    use crate::{Ceiling, ServedTypes};

    /// A deployed type, which every daemon serves.
    const TYPE: &str = "acme.eu.a";

    const SETUPS: [Setup; 6] = [
        Setup { types: "acme.*", has_file: false },
        Setup { types: "acme.eu.*", has_file: false },
        Setup { types: TYPE, has_file: false },
        Setup { types: "acme.*", has_file: true },
        Setup { types: "acme.eu.*", has_file: true },
        Setup { types: TYPE, has_file: true },
    ];

    type Lifetimes = BTreeMap<TypePattern, Lifetime>;

    #[derive(Clone, Copy, Debug)]
    struct Setup {
        /// The value of `worker.types`.
        types: &'static str,
        /// Whether a file overrides the deployment of [`TYPE`].
        has_file: bool,
    }

    /// Returns a daemon that has loaded its settings at `loaded_at`. The later that is, the shorter is its retention.
    fn daemon(setup: Setup, loaded_at: u8) -> Announced {
        let mut options = WorkerOptions {
            types: ServedTypes::Only(TypeSet::from_iter([TypePattern::parse(setup.types).unwrap()])),
            retention: Retention {
                completed: Some(Duration::from_secs(100 - u64::from(loaded_at))),
                ..Retention::default()
            },
            ..WorkerOptions::default()
        };
        options.job_types.set_pattern(TypePattern::parse("acme.*").unwrap(), Ceiling::default());

        let mut sources = BTreeMap::from([(setup.types, PluginSource::Deployment)]);
        if setup.has_file {
            sources.insert(TYPE, PluginSource::File(format!("{TYPE}.wasm")));
        }
        let report = Daemon {
            worker: loaded_at.to_string(),
            pid: 1,
            started_at: Timestamp::from_millis(0),
            seen_at: Timestamp::from_millis(0),
            slots: 1,
            busy: 0,
            paused_at: None,
            failure: None,
            schedules: Vec::new(),
            plugins: sources.into_iter().map(|(name, source)| serving(name, source)).collect(),
            external_workers: Vec::new(),
            settings: SettingsReport {
                loaded_at_ms: loaded_at.into(),
                served_patterns: options.served_patterns().into_iter().collect(),
                retention: options.retention,
                ..SettingsReport::default()
            },
        };
        Announced { options: Arc::new(options), limits: BTreeMap::new(), report }
    }

    fn serving(name: &str, source: PluginSource) -> PluginReport {
        PluginReport {
            job_type: name.to_owned(),
            source,
            state: PluginState::Serving,
            digest: None,
            reason: None,
            since: Timestamp::from_millis(0),
            attempts: 0,
        }
    }

    /// Carries out the plan of `own`, which is one of the `running` daemons. Returns whether it wrote anything.
    fn reconcile(own: &Announced, running: &[Announced], lifetimes: &mut Lifetimes) -> bool {
        let reports = running.iter().map(|daemon| daemon.report.clone());
        let others: Vec<Daemon> = reports.filter(|report| *report != own.report).collect();
        let has_override = lifetimes.get(TYPE).is_some_and(|lifetime| !lifetime.is_deployed);
        let mut deployed = Vec::new();
        if has_override && !own.report.overrides(TYPE) {
            deployed.push(JobType::parse(TYPE).unwrap());
        }
        let stored = Stored {
            schedules: Vec::new(),
            types: TypeStates::default(),
            lifetimes: lifetimes.clone(),
            deployed,
            default_retention: Retention::default(),
        };

        let plan = Member { own, previous: None, others: &others }.plan(&stored);
        let has_written = !plan.lifetimes.is_empty() || !plan.removed_lifetimes.is_empty();
        lifetimes.extend(plan.lifetimes);
        lifetimes.retain(|types, _| !plan.removed_lifetimes.contains(types));
        has_written
    }

    /// Lets the daemons take turns until none of them writes. Returns `false` if they don't stop.
    fn settle(running: &[Announced], lifetimes: &mut Lifetimes) -> bool {
        for _ in 0..10 {
            let writers = running.iter().filter(|own| reconcile(own, running, lifetimes)).count();
            if writers == 0 {
                return true;
            }
        }
        false
    }

    #[test]
    fn a_period_stays_while_its_daemon_is_away_until_another_loads_its_settings() {
        for setup in SETUPS {
            let [keeping, other] = [1, 2].map(|loaded_at| daemon(setup, loaded_at));
            let mut lifetimes = Lifetimes::new();
            assert!(settle(&[keeping.clone(), other.clone()], &mut lifetimes));
            let default_retention = keeping.options.retention;
            let types = TypeStates::default();
            let stored = Stored { schedules: Vec::new(), types, lifetimes, deployed: Vec::new(), default_retention };

            let plan = Member { own: &other, previous: Some(&other), others: &[] }.plan(&stored);
            assert!(plan.lifetimes.is_empty() && plan.default_retention == default_retention, "{setup:?}");

            let reloaded = daemon(setup, 3);
            let plan = Member { own: &reloaded, previous: Some(&other), others: &[] }.plan(&stored);
            let retention = RetentionByType::new(Retention::default(), &plan.lifetimes);
            assert_eq!([retention.of(TYPE), plan.default_retention], [reloaded.options.retention; 2], "{setup:?}");
        }
    }

    #[test]
    fn two_daemons_agree_on_the_longer_retention_and_stop_rewriting_it() {
        for stopped in SETUPS {
            for first in SETUPS {
                for second in SETUPS {
                    let mut lifetimes = Lifetimes::new();
                    assert!(settle(&[daemon(stopped, 1)], &mut lifetimes));

                    let running = [daemon(first, 2), daemon(second, 3)];
                    let case = format!("{first:?} and {second:?}, after {stopped:?}");
                    assert!(settle(&running, &mut lifetimes), "{case}");

                    let retention = RetentionByType::new(Retention::default(), &lifetimes);
                    assert_eq!(retention.of(TYPE), running[0].options.retention, "{case}");
                }
            }
        }
    }
}
