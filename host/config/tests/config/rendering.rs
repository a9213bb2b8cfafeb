//! Checked settings as stable, readable lines.

use std::fmt::Write;
use std::time::Duration;

use jobq_config::Settings;
use jobq_queue::{Digest, ScheduleSpec};
use jobq_sandbox::UnknownImports;
use jobq_worker::{JobTypeOptions, ServedTypes, auto_concurrency};

/// Renders one line per setting. For a job type, only the settings that differ from the defaults are shown.
pub(super) fn render(settings: &Settings) -> String {
    let mut lines = general(settings);
    let default = settings.worker.job_types.defaults();
    let _ = writeln!(lines, "\n[defaults]");
    lines.extend(rule(default).iter().map(|line| format!("{line}\n")));
    for (name, own) in settings.worker.job_types.tables() {
        let _ = match settings.plugins.types.get(name.as_str()) {
            Some(source) => {
                let file = source.file.as_deref().unwrap_or("by name");
                writeln!(lines, "\n[jobs.{name}]\nplugin = {file} {:?}", source.metering)
            }
            None => writeln!(lines, "\n[jobs.{name}]\nno plugin; external = {}", own.is_external),
        };
        if settings.plugins.types.get(name.as_str()).is_some_and(|it| it.unknown_imports == UnknownImports::Trap) {
            let _ = writeln!(lines, "unknown imports trap");
        }
        if let Some(export) = settings.plugins.types.get(name.as_str()).and_then(|it| it.export.as_ref()) {
            let _ = writeln!(lines, "calls {export}");
        }
        if let Some(digest) = settings.plugins.types.get(name.as_str()).and_then(|it| it.pin) {
            let _ = writeln!(lines, "pinned to {:?}", Digest(digest));
        }
        let common = rule(default);
        lines.extend(rule(own).iter().filter(|line| !common.contains(line)).map(|line| format!("{line}\n")));
        lines.extend(grants(own).iter().map(|line| format!("{line}\n")));
        lines.extend(own.command.program_setting().map(|_| format!("{:?}\n", own.command)));
    }
    for (name, plan) in settings.worker.job_types.plans() {
        let _ = writeln!(lines, "\n[plans.{name}]\nwasm = {}\nmax_types = {}", plan.allows_wasm, plan.max_types);
        let common = rule(default);
        lines.extend(rule(&plan.options).iter().filter(|line| !common.contains(line)).map(|line| format!("{line}\n")));
        lines.extend(grants(&plan.options).iter().map(|line| format!("{line}\n")));
    }
    lines.extend(settings.worker.schedules.iter().flatten().map(schedule));
    lines.extend(settings.worker.hooks.iter().map(|hook| format!("\n{hook:#?}\n")));
    let _ =
        settings.secrets.iter().try_for_each(|secret| writeln!(lines, "\nsecret of {}: {secret}", secret.job_type()));
    for note in &settings.notes {
        let _ = write!(lines, "\nnote: {note}\n");
    }
    lines
}

fn general(settings: &Settings) -> String {
    let queue = &settings.queue;
    let worker = &settings.worker;
    let plugins = &settings.plugins;
    let concurrency =
        if worker.concurrency == auto_concurrency() { "auto".to_owned() } else { worker.concurrency.to_string() };
    let types = match &worker.types {
        ServedTypes::All => "all".to_owned(),
        ServedTypes::Only(types) => types.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "),
    };
    let retention = worker.retention;
    format!(
        "queue.database = {}\nqueue.schema = {}\nqueue.table = {}\nqueue.durability = {:?}\nqueue.max_payload = {}\n\
         queue.indexed_tags = {:?}\n\
         worker.concurrency = {concurrency}\nworker.types = {types}\n\
         worker.poll_interval = {:?} to {:?}\nworker.lease = {:?}\nworker.shutdown_grace = {:?}\nworker.auto_reload = {}\n\
         plugins.dir = {}\nplugins.max_loaded = {}\nplugins.cache_dir = {}\nplugins.cache_size = {}\n\
         plugins.metering = {:?}\n\
         plugins.compiler = {:?}\nplugins.wasm_extensions = {}\n\
         server.listen = {:?}\nserver.hosts = {:?}\nserver.max_pending = {:?}\n\
         retention = completed {}, cancelled {}, dead {}\n",
        queue.database,
        queue.schema,
        queue.table.as_str(),
        queue.durability,
        queue.max_payload,
        queue.indexed_tags,
        worker.poll_interval,
        worker.max_poll_interval,
        worker.lease,
        worker.shutdown_grace,
        settings.auto_reload,
        plugins.dir.display(),
        settings.max_loaded,
        plugins.cache.dir.display(),
        plugins.cache.max_bytes,
        plugins.metering,
        settings.compile_limits,
        settings.wasm_extensions,
        settings.server.listen,
        settings.server.hosts,
        settings.server.max_pending,
        age(retention.completed),
        age(retention.cancelled),
        age(retention.dead),
    )
}

fn schedule(spec: &ScheduleSpec) -> String {
    let ScheduleSpec { name, job_type, payload, cron, every_ms, zone, missed, overlap, jitter_ms } = spec;
    format!(
        "\n[schedules.{name}]\ntype = {job_type}\npayload = {payload}\ncron = {cron:?}\nevery_ms = {every_ms:?}\n\
         zone = {zone}\nmissed = {missed}\noverlap = {overlap}\njitter_ms = {jitter_ms}\n"
    )
}

fn age(age: Option<Duration>) -> String {
    age.map_or("off".to_owned(), |age| format!("{age:?}"))
}

fn rule(rule: &JobTypeOptions) -> Vec<String> {
    let limits = &rule.limits;
    let policy = &rule.policy;
    vec![
        format!("timeout = {:?}", limits.timeout),
        format!("fuel = {:?}", limits.fuel),
        format!("memory = {}", limits.memory),
        format!("reuse = {}", rule.reuse),
        format!("priority = {}", rule.priority),
        format!("max_timeout = {:?}", rule.max_timeout),
        format!("max_retry_after = {:?}", rule.max_retry_after),
        format!("dead_on = {:?}", policy.dead_on),
        format!("max_result = {}", limits.max_result),
        format!("max_log = {}", limits.max_log),
        format!("max_response = {}", limits.max_response),
        format!("max_transfer = {}", limits.max_transfer),
        format!("max_write = {}", limits.max_write),
        format!("disk_reserve = {:?}", limits.disk_reserve),
        format!("max_handles = {}", limits.max_handles),
        format!("max_table_elements = {}", limits.max_table_elements),
        format!("follow_ups = {:?}", rule.follow_ups),
        format!("max_attempts = {}", policy.max_attempts),
        format!("backoff = {:?}", policy.backoff),
        format!("retry = {:?}", policy.by_outcome),
        format!("concurrency = {:?}", rule.concurrency),
        format!("start_within = {:?}", rule.start_within),
        format!("on the queue: {}", rule.queue_limits),
    ]
}

fn grants(rule: &JobTypeOptions) -> Vec<String> {
    let grants = &rule.grants;
    let env = grants.env.iter().map(|(name, value)| format!("env {name} = {value:?}"));
    let dirs = grants.dirs.iter().map(|dir| {
        format!("dir {} as {} {}", dir.host.display(), dir.guest, if dir.write { "writable" } else { "read-only" })
    });
    let http = grants.http.iter().map(|grant| format!("requests to {grant}"));
    let tcp = grants.tcp.iter().map(|grant| format!("connections to {grant}"));
    let private = grants.private_hosts.iter().map(|name| format!("any address of {name}"));
    let enqueue = grants.enqueue.iter().map(|name| format!("enqueues {name}"));
    let read_results = rule.read_results.iter().map(|name| format!("reads the results of {name}"));
    env.chain(dirs).chain(http).chain(tcp).chain(private).chain(enqueue).chain(read_results).collect()
}
