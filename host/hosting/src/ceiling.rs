//! Compares what a deployment asks for with its ceiling. Pure: no clock, no I/O.
//!
//! A new deployment is refused if it exceeds the ceiling. A stored one is lowered to it, because the ceiling may have
//! been tightened since. Both use [`lower_to_ceiling`], so they can't disagree.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::time::Duration;

use jobq_config::size_text;
use jobq_queue::{Quota, Rate, RetryPolicy, TenantName, TypePattern, TypeSet};
use jobq_sandbox::{DirGrant, Grants, Limits, SocketBuffers};
use jobq_worker::{FollowUpLimits, JobTypeOptions};

/// A setting that asks for more than the ceiling allows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Excess {
    /// The key, such as `timeout` or `per_group.rate`.
    pub key: String,
    /// What the deployment asks for.
    pub asked: String,
    /// What the ceiling allows, such as `at most 10s`.
    pub bound: String,
}

/// Returns the options of a deployment that has no settings. Its limits are those of `default`, the options of an
/// ordinary type, capped by `ceiling`. Everything else is the ceiling's.
pub(crate) fn defaults_under(ceiling: &JobTypeOptions, default: &JobTypeOptions) -> JobTypeOptions {
    let mut options = JobTypeOptions {
        limits: Limits { disk_reserve: ceiling.limits.disk_reserve, ..default.limits.clone() },
        policy: RetryPolicy { max_attempts: default.policy.max_attempts, ..ceiling.policy.clone() },
        follow_ups: default.follow_ups,
        max_timeout: default.max_timeout,
        max_retry_after: default.max_retry_after,
        // Only its author knows whether the jobs of a deployment may see each other's data.
        reuse: false,
        ..ceiling.clone()
    };
    // A deployment gets only the directories that it selects.
    options.grants.dirs.clear();
    lower_to_ceiling(&mut options, ceiling);
    options
}

/// Returns the ceiling that `plan` sets for each type of `tenant`.
pub(crate) fn ceiling_of_tenant(plan: &JobTypeOptions, tenant: &TenantName) -> JobTypeOptions {
    let mut ceiling = plan.clone();
    resolve_self(&mut ceiling, tenant);
    // Claims apply these limits to all of the tenant's types together, whatever limits each type has.
    ceiling.queue_limits.total = Quota::default();
    ceiling.grants.socket_buffers = SocketBuffers::Fixed;
    ceiling
}

/// Replaces the prefix `self.` with that of `tenant`, in the job types that `options` grant.
pub(crate) fn resolve_self(options: &mut JobTypeOptions, tenant: &TenantName) {
    let resolve = |name: &str| match name.strip_prefix("self.") {
        Some(rest) => TypePattern::parse(&format!("{tenant}.{rest}")).ok(),
        None => TypePattern::parse(name).ok(),
    };
    options.grants.enqueue = names(&options.grants.enqueue.iter().filter_map(|name| resolve(name)).collect());
    options.read_results = options.read_results.iter().filter_map(|name| resolve(name.as_str())).collect();
}

/// Lowers the limits and narrows the grants in `asked` to those of `ceiling`, and returns what had to be changed.
pub(crate) fn lower_to_ceiling(asked: &mut JobTypeOptions, ceiling: &JobTypeOptions) -> Vec<Excess> {
    // The patterns here and below name every field, so that a new setting doesn't compile until it has a rule.
    let JobTypeOptions {
        limits,
        grants,
        follow_ups,
        policy,
        max_timeout,
        max_retry_after,
        read_results,
        concurrency,
        queue_limits,
        // A deployment can't set these.
        is_out_of_service: _,
        priority: _,
        // This has a fixed bound, which is checked when it is read.
        command: _,
        // These affect only the type's own jobs.
        is_external: _,
        hold_group_on_retry_after: _,
        keep_steps: _,
        reuse: _,
        start_within: _,
    } = asked;
    let mut found = Excesses::default();
    found.limits(limits, &ceiling.limits);
    found.at_most("max_timeout", max_timeout, ceiling.max_timeout, duration);
    found.at_most("max_retry_after", max_retry_after, ceiling.max_retry_after, duration);
    found.retries(policy, &ceiling.policy);
    found.limited("concurrency", concurrency, ceiling.concurrency);
    found.follow_ups(follow_ups, ceiling.follow_ups);
    found.quota("", &mut queue_limits.total, ceiling.queue_limits.total);
    found.quota("per_group.", &mut queue_limits.per_group, ceiling.queue_limits.per_group);
    found.grants(grants, &ceiling.grants);
    found.types("read_results", read_results, &ceiling.read_results);
    found.0
}

#[derive(Default)]
struct Excesses(Vec<Excess>);

impl Excesses {
    fn limits(&mut self, asked: &mut Limits, max: &Limits) {
        let Limits {
            timeout,
            fuel,
            memory,
            max_result,
            max_log,
            max_response,
            max_transfer,
            max_write,
            max_handles,
            max_table_elements,
            // A deployment can't set this.
            disk_reserve: _,
        } = asked;
        self.at_most("timeout", timeout, max.timeout, duration);
        self.limited("fuel", fuel, max.fuel);
        self.at_most("memory", memory, max.memory, size);
        self.at_most("max_result", max_result, max.max_result, size);
        self.at_most("max_log", max_log, max.max_log, size);
        self.at_most("max_response", max_response, max.max_response, size);
        self.at_most("max_transfer", max_transfer, max.max_transfer, size);
        self.at_most("max_write", max_write, max.max_write, size);
        self.at_most("max_handles", max_handles, max.max_handles, plain);
        self.at_most("max_table_elements", max_table_elements, max.max_table_elements, plain);
    }

    fn retries(&mut self, asked: &mut RetryPolicy, max: &RetryPolicy) {
        // The delays are the deployment's own.
        let RetryPolicy { max_attempts, dead_on, by_outcome, backoff: _ } = asked;
        self.at_most("max_attempts", max_attempts, max.max_attempts, plain);

        for outcome in &max.dead_on {
            if dead_on.insert(*outcome) {
                self.add("dead_on", format!("retries after `{outcome}`"), "none".to_owned());
            }
        }
        for (outcome, policy) in &max.by_outcome {
            let Some(max) = policy.max_attempts else { continue };
            let asked = by_outcome.entry(*outcome).or_default().max_attempts.get_or_insert(max);
            self.at_most(&format!("retry.{outcome}.max_attempts"), asked, max, plain);
        }
    }

    fn follow_ups(&mut self, asked: &mut FollowUpLimits, max: FollowUpLimits) {
        let FollowUpLimits { max_priority, max_attempts, max_pending } = asked;
        self.at_most("follow_ups.max_priority", max_priority, max.max_priority, plain);
        self.at_most("follow_ups.max_attempts", max_attempts, max.max_attempts, plain);
        self.at_most("follow_ups.max_pending", max_pending, max.max_pending, plain);
    }

    fn quota(&mut self, table: &str, asked: &mut Quota, max: Quota) {
        let Quota { max_running, rate } = asked;
        self.limited(&format!("{table}max_running"), max_running, max.max_running);

        let Some(max) = max.rate else { return };
        let Some(rate) = rate else {
            *rate = Some(max);
            return;
        };
        if is_faster(*rate, max) {
            self.add(&format!("{table}rate"), *rate, format!("at most {max}"));
            *rate = Rate { burst: rate.burst, ..max };
        }
        self.at_most(&format!("{table}burst"), &mut rate.burst, max.burst, plain);
    }

    fn grants(&mut self, asked: &mut Grants, max: &Grants) {
        // `env` and `secrets` are the deployment's own, and it can't set `headers`.
        let Grants {
            http,
            http_ceiling,
            tcp,
            enqueue,
            env: _,
            secrets: _,
            dirs,
            headers: _,
            private_hosts,
            restored_by: _,
            socket_buffers,
        } = asked;
        *socket_buffers = max.socket_buffers;

        // A grant that is partly inside the ceiling keeps that part, because the sandbox checks both lists.
        *http_ceiling = Some(max.http.clone());
        for grant in http.iter().filter(|grant| !max.http.iter().any(|allowed| allowed.includes(grant))) {
            self.add("http", grant, only(&max.http));
        }
        for peer in tcp.extract_if(.., |peer| !max.tcp.contains(peer)) {
            self.add("tcp", peer, only(&max.tcp));
        }

        for host in private_hosts.extract_if(.., |host| !max.private_hosts.contains(host)) {
            self.add("private_hosts", host, only(&max.private_hosts));
        }
        self.dirs(dirs, &max.dirs);
        let mut types = type_set(enqueue.iter());
        self.types("enqueue", &mut types, &type_set(max.enqueue.iter()));
        *enqueue = names(&types);
    }

    /// Gives each selected directory the host path that the ceiling has for it.
    fn dirs(&mut self, asked: &mut Vec<DirGrant>, max: &[DirGrant]) {
        for dir in std::mem::take(asked) {
            let allowed = max.iter().find(|allowed| allowed.guest == dir.guest);
            if allowed.is_none_or(|allowed| dir.write && !allowed.write) {
                self.add("dirs", describe_dir(&dir), only(max.iter().map(describe_dir)));
            }
            asked.extend(allowed.map(|allowed| DirGrant { write: dir.write && allowed.write, ..allowed.clone() }));
        }
    }

    fn types(&mut self, key: &str, asked: &mut TypeSet, max: &TypeSet) {
        for pattern in asked.iter().filter(|pattern| !max.contains(pattern.as_str())) {
            self.add(key, pattern, only(max.iter()));
        }
        *asked = asked.intersection(max);
    }

    fn at_most<T: Ord + Copy>(&mut self, key: &str, asked: &mut T, max: T, show: fn(T) -> String) {
        if *asked > max {
            self.add(key, show(*asked), format!("at most {}", show(max)));
            *asked = max;
        }
    }

    /// Like [`at_most`](Self::at_most), for a limit that is `None` if there is none.
    fn limited<T: Ord + Copy + Display>(&mut self, key: &str, asked: &mut Option<T>, max: Option<T>) {
        let Some(max) = max else { return };
        match asked {
            Some(asked) => self.at_most(key, asked, max, plain),
            None => {
                self.add(key, "unlimited", format!("at most {max}"));
                *asked = Some(max);
            }
        }
    }

    fn add(&mut self, key: &str, asked: impl Display, bound: String) {
        self.0.push(Excess { key: key.to_owned(), asked: asked.to_string(), bound });
    }
}

/// Describes a directory without its path on the host.
pub(crate) fn describe_dir(dir: &DirGrant) -> String {
    format!("{} ({})", dir.guest, if dir.write { "writable" } else { "read-only" })
}

fn is_faster(rate: Rate, other: Rate) -> bool {
    u128::from(rate.starts.get()) * other.period.as_nanos() > u128::from(other.starts.get()) * rate.period.as_nanos()
}

fn type_set<'n>(names: impl Iterator<Item = &'n String>) -> TypeSet {
    names.filter_map(|name| TypePattern::parse(name).ok()).collect()
}

fn names(types: &TypeSet) -> BTreeSet<String> {
    types.iter().map(ToString::to_string).collect()
}

fn only(allowed: impl IntoIterator<Item = impl Display>) -> String {
    let allowed: Vec<String> = allowed.into_iter().map(|item| item.to_string()).collect();
    if allowed.is_empty() { "none".to_owned() } else { format!("only {}", allowed.join(", ")) }
}

fn duration(value: Duration) -> String {
    jobq_duration::format(value)
}

fn size(bytes: usize) -> String {
    size_text(bytes as u64)
}

fn plain<T: Display>(value: T) -> String {
    value.to_string()
}
