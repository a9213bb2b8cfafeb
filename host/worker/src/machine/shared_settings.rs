//! Decides which of the settings that daemons share a daemon writes to the queue: schedules, limits and lifetimes.
//!
//! Of the running daemons that define a setting, the last to load wins. If none of them is running, the stored setting
//! stays, because its daemon may be restarting. Only a reload that takes a setting away removes it.

use std::collections::{BTreeMap, BTreeSet};

use jobq_queue::{
    Daemon, JobType, Lifetime, PluginReport, PluginSource, Remedy, Schedule, ScheduleSpec, SettingsProblem, TypeLimits,
    TypePattern, TypeStates,
};

use crate::WorkerOptions;

/// What the queue holds.
pub(crate) struct Stored {
    pub(crate) schedules: Vec<Schedule>,
    pub(crate) types: TypeStates,
    pub(crate) lifetimes: BTreeMap<TypePattern, Lifetime>,
}

/// A daemon among the others on its queue.
pub(crate) struct Member<'a> {
    pub(crate) report: &'a Daemon,
    pub(crate) options: &'a WorkerOptions,
    /// The options for which it last wrote, unless it has just started.
    pub(crate) previous: Option<&'a WorkerOptions>,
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
    /// Whether a daemon that loaded later keeps one of this daemon's settings from being in effect.
    pub(crate) is_overruled: bool,
    /// Describes each stored setting that stays, although this daemon's settings differ.
    pub(crate) warnings: BTreeSet<String>,
    /// The limits that hold back this daemon's types, although no running daemon defines them.
    pub(crate) problems: Vec<SettingsProblem>,
}

impl Member<'_> {
    pub(crate) fn plan(&self, stored: &Stored) -> Plan {
        let mut plan = Plan::default();
        if let Some(specs) = &self.options.schedules {
            self.plan_schedules(specs, &stored.schedules, &mut plan);
        }
        self.plan_limits(&stored.types, &mut plan);
        self.plan_lifetimes(&stored.lifetimes, &mut plan);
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

        let previous = self.previous.and_then(|options| options.schedules.as_deref()).unwrap_or_default();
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
        for job_type in limited_types(self.options) {
            let name = job_type.to_string();
            let limits = self.options.job_types.of(&name).queue_limits;
            if limits == stored_limits(&name) {
                continue;
            }
            match self.winner(|daemon| daemon.settings.limited_types.contains(&name)) {
                Some(winner) => plan.overrule(&format!("the limits of `{name}`"), winner),
                None => plan.limits.push((job_type.clone(), limits)),
            }
        }

        for (name, state) in &stored.by_type {
            let is_defined = self.options.job_types.by_type.contains_key(name.as_str())
                || self.others.iter().any(|daemon| daemon.settings.limited_types.contains(name));
            if is_defined || state.limits.is_unlimited() {
                continue;
            }
            let dropped = self.previous.into_iter().flat_map(limited_types).find(|job_type| job_type.as_str() == name);
            if let Some(job_type) = dropped {
                plan.limits.push((job_type.clone(), TypeLimits::default()));
            } else if served_types(self.report).any(|served| served == name) {
                let message = format!(
                    "`{name}` keeps its limits ({}), although no running daemon defines them; to remove them, add an \
                     empty [jobs.{name}] to the settings",
                    state.limits
                );
                plan.warnings.insert(message.clone());
                plan.problems.push(SettingsProblem { remedy: Remedy::Fix, job_type: Some(name.clone()), message });
            }
        }
    }

    fn plan_lifetimes(&self, stored: &BTreeMap<TypePattern, Lifetime>, plan: &mut Plan) {
        for name in served_types(self.report) {
            let Ok(types) = TypePattern::parse(name) else { continue };
            let start_within = self.options.job_types.by_type.get(name).and_then(|options| options.start_within);
            let lifetime = Lifetime { start_within, retention: self.options.retention };
            if stored.get(name) == Some(&lifetime) {
                continue;
            }
            match self.winner(|daemon| served_types(daemon).any(|served| served == name)) {
                Some(winner) => plan.overrule(&format!("the retention and `start_within` of `{name}`"), winner),
                None => _ = plan.lifetimes.insert(types, lifetime),
            }
        }
    }

    /// Returns the last daemon to load of those that `define` a setting, unless that is this one.
    fn winner(&self, define: impl Fn(&Daemon) -> bool) -> Option<&Daemon> {
        let later = self.others.iter().filter(|daemon| load_order(daemon) > load_order(self.report));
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

/// Returns the types whose limits `options` define, even if only as unlimited. Rejected settings don't count, because
/// they may lack a limit that the other daemons rely on.
pub(crate) fn limited_types(options: &WorkerOptions) -> impl Iterator<Item = &JobType> {
    let in_service = options.job_types.by_type.iter().filter(|(_, options)| !options.is_out_of_service);
    in_service.map(|(job_type, _)| job_type).filter(|job_type| options.types.includes(job_type.as_str()))
}

/// Returns the types that `daemon` has a working handler for. Deployed types come and go, so their pattern stands for
/// them.
pub(crate) fn served_types(daemon: &Daemon) -> impl Iterator<Item = &str> {
    let is_served = |plugin: &&PluginReport| {
        plugin.is_working() && (plugin.source != PluginSource::Deployment || plugin.job_type.ends_with('*'))
    };
    daemon.plugins.iter().filter(is_served).map(|plugin| plugin.job_type.as_str())
}
