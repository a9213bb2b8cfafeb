//! The settings of a job type: which sources accept each, and how to tell that it is in effect.

use std::num::NonZeroU32;
use std::time::Duration;

use jobq_queue::{Backoff, Outcome, Quota, Rate, TypeLimits};
use jobq_sandbox::{DiskReserve, plugins};
use jobq_worker::{Ceiling, FollowUpLimits, JobTypeOptions};

use self::Source::{Defaults, Deployment, DeploymentUnderPattern, FileUnderPattern, Plan, Table};

/// Where a setting is written, and what kind of type it is meant for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    /// `[defaults]`, for a file without a table.
    Defaults,
    Table,
    FileUnderPattern,
    DeploymentUnderPattern,
    /// A plan, for a tenant's deployment.
    Plan,
    /// The deployment's own settings.
    Deployment,
}

impl Source {
    pub(super) const ALL: [Self; 6] = [Defaults, Table, FileUnderPattern, DeploymentUnderPattern, Plan, Deployment];

    pub(super) const fn is_deployed(self) -> bool {
        matches!(self, DeploymentUnderPattern | Plan | Deployment)
    }
}

const ALL: &[Source] = &Source::ALL;
const NOT_DEFAULTS: &[Source] = &[Table, FileUnderPattern, DeploymentUnderPattern, Plan, Deployment];
const OPERATOR: &[Source] = &[Defaults, Table, FileUnderPattern, DeploymentUnderPattern, Plan];
const CEILINGS: &[Source] = &[FileUnderPattern, DeploymentUnderPattern, Plan];
const ONE_TYPE: &[Source] = &[Table, Deployment];

/// The ceiling of the deployments that have settings of their own. It grants more than any of them asks for.
pub(super) const GENEROUS_CEILING: &str = "http = ['https://a.example', 'https://b.example']
tcp = ['a.example:1', 'b.example:1']
enqueue = ['plain', 'other']
read_results = ['plain', 'other']";

/// A program that does nothing.
pub(super) const PLAIN: &str = r#"(module (memory (export "memory") 1) (func (export "_start")))"#;

const WITH_UNKNOWN_IMPORT: &str =
    r#"(module (import "env" "absent" (func)) (memory (export "memory") 1) (func (export "_start")))"#;

const WITH_TWO_FUNCTIONS: &str = r#"(component
    (core module $m (func (export "traps") unreachable) (func (export "returns")))
    (core instance $i (instantiate $m))
    (func (export "first") (canon lift (core func $i "traps")))
    (func (export "second") (canon lift (core func $i "returns"))))"#;

/// What applies to a job type.
pub(super) struct Observed {
    pub(super) options: JobTypeOptions,
    pub(super) ceiling: Option<Ceiling>,
    /// The file that serves it, and how that is loaded.
    pub(super) file: Option<plugins::Source>,
    /// The limits that the queue's claims apply.
    pub(super) limits: TypeLimits,
    pub(super) has_completed: bool,
}

pub(super) struct Row {
    pub(super) key: &'static str,
    /// A value in TOML. A limit is below its default, because a ceiling can only lower what a deployment gets.
    pub(super) value: &'static str,
    /// The sources that accept the setting. The others must refuse it.
    pub(super) sources: &'static [Source],
    pub(super) is_in_effect: fn(&Observed) -> bool,
    /// Other settings that this one needs.
    pub(super) needs: &'static str,
    /// The type's handler, in the WebAssembly text format.
    pub(super) code: &'static str,
    /// Whether a pattern gives the setting to files only.
    pub(super) is_files_only: bool,
}

fn row(key: &'static str, value: &'static str, sources: &'static [Source], is_in_effect: fn(&Observed) -> bool) -> Row {
    Row { key, value, sources, is_in_effect, needs: "", code: PLAIN, is_files_only: false }
}

pub(super) fn rows() -> Vec<Row> {
    [resources(), retries(), scheduling(), grants(), handler(), ceiling()].into_iter().flatten().collect()
}

fn resources() -> Vec<Row> {
    vec![
        row("timeout", "'17s'", ALL, |it| it.options.limits.timeout == seconds(17)),
        Row {
            needs: "timeout = '17s'",
            ..row("max_timeout", "'19s'", ALL, |it| it.options.max_timeout == seconds(19))
        },
        row("fuel", "7000000", ALL, |it| it.options.limits.fuel == Some(7_000_000)),
        row("memory", "'7MiB'", ALL, |it| it.options.limits.memory == 7 << 20),
        row("max_result", "7", ALL, |it| it.options.limits.max_result == 7),
        row("max_log", "7", ALL, |it| it.options.limits.max_log == 7),
        row("max_response", "7", ALL, |it| it.options.limits.max_response == 7),
        row("max_transfer", "7", ALL, |it| it.options.limits.max_transfer == 7),
        row("max_write", "7", ALL, |it| it.options.limits.max_write == 7),
        row("max_handles", "77", ALL, |it| it.options.limits.max_handles == 77),
        row("max_table_elements", "7", ALL, |it| it.options.limits.max_table_elements == 7),
        row("disk_reserve", "7", OPERATOR, |it| it.options.limits.disk_reserve == DiskReserve::Bytes(7)),
        row("follow_ups", "{ max_priority = 7, max_attempts = 8, max_pending = 9 }", ALL, |it| {
            it.options.follow_ups == FollowUpLimits { max_priority: 7, max_attempts: 8, max_pending: 9 }
        }),
    ]
}

fn retries() -> Vec<Row> {
    vec![
        row("max_attempts", "2", ALL, |it| it.options.policy.max_attempts == 2),
        row("dead_on", "['trapped']", ALL, |it| it.options.policy.dead_on.contains(&Outcome::Trapped)),
        row("backoff", "{ base = '7s', max = '8s', jitter = 0.5 }", ALL, |it| {
            it.options.policy.backoff == Backoff { base: seconds(7), max: seconds(8), jitter: 0.5 }
        }),
        row("retry", "{ lost = { max_attempts = 2 } }", ALL, |it| {
            it.options.policy.by_outcome.get(&Outcome::Lost).is_some_and(|policy| policy.max_attempts == Some(2))
        }),
        row("max_retry_after", "'7s'", ALL, |it| it.options.max_retry_after == seconds(7)),
        row("hold_group_on_retry_after", "true", ALL, |it| it.options.hold_group_on_retry_after),
        row("keep_steps", "false", ALL, |it| !it.options.keep_steps),
    ]
}

fn scheduling() -> Vec<Row> {
    vec![
        row("priority", "7", OPERATOR, |it| it.options.priority == 7),
        row("concurrency", "1", NOT_DEFAULTS, |it| it.options.concurrency == NonZeroU32::new(1)),
        row("start_within", "'700s'", NOT_DEFAULTS, |it| it.options.start_within == Some(seconds(700))),
        row("max_running", "7", NOT_DEFAULTS, |it| it.limits.total.max_running == NonZeroU32::new(7)),
        row("rate", "'7/1s'", NOT_DEFAULTS, |it| it.limits.total.rate == Some(per_second(7, 7))),
        Row {
            needs: "rate = '7/1s'",
            ..row("burst", "2", NOT_DEFAULTS, |it| it.limits.total.rate == Some(per_second(7, 2)))
        },
        row("per_group", "{ max_running = 3, rate = '7/1s', burst = 2 }", NOT_DEFAULTS, |it| {
            it.limits.per_group == Quota { max_running: NonZeroU32::new(3), rate: Some(per_second(7, 2)) }
        }),
    ]
}

fn grants() -> Vec<Row> {
    vec![
        row("http", "['https://a.example']", NOT_DEFAULTS, |it| it.options.grants.http.len() == 1),
        row("tcp", "['a.example:1']", NOT_DEFAULTS, |it| it.options.grants.tcp.len() == 1),
        row("enqueue", "['plain']", NOT_DEFAULTS, |it| it.options.grants.enqueue.len() == 1),
        row("read_results", "['plain']", NOT_DEFAULTS, |it| it.options.read_results.iter().count() == 1),
        Row {
            needs: "tcp = ['db:1']",
            ..row("private_hosts", "['db']", &[Table, FileUnderPattern, DeploymentUnderPattern, Plan], |it| {
                !it.options.grants.private_hosts.is_empty()
            })
        },
        row("env", "{ A = '1' }", ONE_TYPE, |it| it.options.grants.env.contains_key("A")),
        // A deployment must select the directories that it needs.
        Row {
            is_files_only: true,
            ..row(
                "dirs",
                "[{ host = 'data', guest = '/data', write = true }]",
                &[Table, FileUnderPattern, DeploymentUnderPattern],
                |it| it.options.grants.dirs.iter().any(|dir| dir.guest == "/data" && dir.write),
            )
        },
        row("secrets", "{ A = { file = 'secret' } }", &[Table], |it| !it.options.grants.secrets.is_empty()),
        row("grants", "['shared']", &[Table], |it| it.options.grants.env.contains_key("SHARED")),
    ]
}

fn handler() -> Vec<Row> {
    let pin = "'sha256:0000000000000000000000000000000000000000000000000000000000000000'";
    vec![
        row("handler", "'external'", &[Table], |it| it.options.is_external),
        row("plugin", "'other.wasm'", &[Table], |it| it.file.as_ref().is_some_and(|file| file.file == "other.wasm")),
        Row { code: WITH_TWO_FUNCTIONS, ..row("export", "'second'", ONE_TYPE, |it| it.has_completed) },
        row("digest", pin, &[Table], |it| it.file.as_ref().is_some_and(|file| file.pin == Some([0; 32]))),
        Row {
            code: WITH_UNKNOWN_IMPORT,
            ..row("unknown_imports", "'trap'", &[Table, FileUnderPattern, DeploymentUnderPattern, Deployment], |it| {
                it.has_completed
            })
        },
        // Only its author knows whether the jobs of a deployment may see each other's data.
        Row {
            is_files_only: true,
            ..row("reuse", "true", &[Defaults, Table, FileUnderPattern, DeploymentUnderPattern, Deployment], |it| {
                it.options.reuse
            })
        },
        row("args", "['a']", ONE_TYPE, |it| it.options.command.args.len() == 1),
        row("stdin", "'a'", ONE_TYPE, |it| it.options.command.stdin.is_some()),
        Row {
            needs: "dirs = [{ host = 'out', guest = '/out', write = true }]",
            ..row("stdout", "'/out/a'", &[Table], |it| it.options.command.stdout.is_some())
        },
        row("fatal_exit_codes", "[7]", ONE_TYPE, |it| it.options.command.fatal_exit_codes.contains(&7)),
    ]
}

fn ceiling() -> Vec<Row> {
    vec![
        row("max_types", "7", CEILINGS, |it| it.ceiling.as_ref().is_some_and(|ceiling| ceiling.max_types == 7)),
        row("max_schedules", "7", CEILINGS, |it| it.ceiling.as_ref().is_some_and(|ceiling| ceiling.max_schedules == 7)),
        row("max_pending", "7", CEILINGS, |it| it.ceiling.as_ref().is_some_and(|ceiling| ceiling.max_pending == 7)),
        row("max_code", "777", CEILINGS, |it| it.ceiling.as_ref().is_some_and(|ceiling| ceiling.max_code == 777)),
        row("wasm", "true", &[Plan], |it| it.has_completed),
    ]
}

const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

fn per_second(starts: u32, burst: u32) -> Rate {
    Rate { starts: starts.try_into().unwrap(), period: seconds(1), burst: burst.try_into().unwrap() }
}
