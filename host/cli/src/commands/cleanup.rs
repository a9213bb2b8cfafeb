//! `jobq cleanup`: deletes old finished jobs now, instead of waiting for the daemon.

use jobq_config::Needs;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use clap::builder::TypedValueParser;
use jobq_config::Settings;
use jobq_daemon::api::jobs::counts::DryRun;
use jobq_queue::{Lifetime, OpenMode, Retention, RetentionByType, Status, Store, StoreError};
use jobq_sandbox::plugins::PluginTypes;
use jobq_worker::HandlerSource;

use super::many;
use crate::args::{filter, parse};
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output::{self, print_stderr};
use crate::print::terminal::LiveLine;

/// The most jobs deleted in one transaction.
const BATCH: usize = 500;

/// If the disk is full, the batch size is divided by this, because a smaller batch needs less write-ahead log.
const SHRINK: usize = 10;

const ENDED: &[Status] = &[Status::Completed, Status::Cancelled, Status::Dead];

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
The daemon deletes old jobs automatically, according to the `[retention]`
settings. Use this command to delete them now, or to apply a different age.
Without `--older-than`, it deletes no job that another daemon's retention keeps.

On a nearly full disk, jobs are deleted in smaller batches. About 100 KiB of
free space is enough.

Examples:
  jobq cleanup --older-than 7d --dry-run  # preview the matching jobs
  jobq cleanup --older-than 7d
  jobq cleanup --older-than 30d --status dead";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Delete jobs that finished more than this long ago, such as `7d` [default: the `[retention]` settings]
    #[arg(long, value_name = "DURATION", value_parser = parse::duration)]
    older_than: Option<Duration>,
    /// Delete only jobs in this state. Can be repeated
    #[arg(long, ignore_case = true, value_parser = filter::states(ENDED).try_map(|word| Status::parse(&word).ok_or("unknown state")))]
    status: Vec<Status>,
    /// Print the number of matching jobs and the first few ids, without deleting anything
    #[arg(long)]
    dry_run: bool,
}

impl Args {
    fn retention(&self, settings: Retention) -> Retention {
        Retention::from_fn(|status| {
            let asked = self.status.is_empty() || self.status.contains(&status);
            if asked { self.older_than.or(settings.of(status)) } else { None }
        })
    }
}

/// Returns the retention of each type, as a daemon with these `settings` would apply it.
async fn retention_by_type(args: &Args, settings: &Settings, store: &dyn Store) -> anyhow::Result<RetentionByType> {
    let files = PluginTypes::read(&settings.plugins);
    let patterns = settings.worker.served_patterns();
    let is_served = |name: &str, lifetime: &Lifetime| match settings.resolve(name).handler(&files) {
        HandlerSource::External => true,
        HandlerSource::File => settings.worker.types.includes(name),
        HandlerSource::MissingFile | HandlerSource::Deployment | HandlerSource::Unknown => {
            lifetime.is_deployed && patterns.contains(name)
        }
    };
    let mut running = store.daemons().await?;
    running.retain(|daemon| daemon.is_running(store.now()));
    let mut lifetimes = store.lifetimes().await?;
    let of_others = settings.worker.retention_among(lifetimes.values().map(|lifetime| lifetime.retention), &running);
    for (types, lifetime) in &mut lifetimes {
        if is_served(types.as_str(), lifetime) {
            lifetime.retention = settings.worker.retention_of(types.as_str(), Some(lifetime.retention), &running);
        }
        lifetime.retention = args.retention(lifetime.retention);
    }
    Ok(RetentionByType::new(args.retention(of_others), &lifetimes))
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let settings = context.settings(Needs::Jobs)?;
    let open = || context.open(&settings, OpenMode::Existing);
    if args.dry_run {
        let store = context.open_to_read(&settings)?;
        let prunable = context.block_on(async {
            let retention = retention_by_type(args, &settings, &*store).await?;
            Ok(store.prunable(retention).await?)
        })?;
        return many::report_dry_run("delete", &DryRun::from(&prunable), context);
    }

    let deleted = context.block_on(delete(open, args, &settings))?;
    output::one(context.format(), &serde_json::json!({ "deleted": deleted }), || format!("deleted {deleted} jobs"))?;
    Ok(Code::Ok)
}

async fn delete(
    open: impl Fn() -> anyhow::Result<Arc<dyn Store>>,
    args: &Args,
    settings: &Settings,
) -> anyhow::Result<usize> {
    let mut store = open()?;
    let retention = retention_by_type(args, settings, &*store).await?;
    let mut line = LiveLine::on_stderr();
    let mut deleted = 0;
    let mut obstacles = BTreeSet::new();
    let mut batch = BATCH;
    let mut deleted_since_open = 0;
    loop {
        let pruned = match store.prune(retention.clone(), batch).await {
            // The disk is full, and the deletions so far may have filled the write-ahead log. Closing the store
            // checkpoints the log, so that the next batch can reuse its space.
            Err(StoreError::Full(_)) if deleted_since_open > 0 => {
                store.close().await;
                store = open()?;
                deleted_since_open = 0;
                continue;
            }
            Err(StoreError::Full(_)) if batch > 1 => {
                batch = (batch / SHRINK).max(1);
                continue;
            }
            Err(error @ StoreError::Full(_)) => {
                let message = format!("{error}; deleted {deleted} jobs before this");
                let hint = "free about 100 KiB first: deleting jobs needs space for the write-ahead log";
                return Err(Failure::new(Code::Unexpected, message).hint(hint).into());
            }
            Err(error) => return Err(anyhow::Error::new(error).context(format!("deleted {deleted} jobs before this"))),
            Ok(pruned) => pruned,
        };
        deleted += pruned.deleted;
        deleted_since_open += pruned.deleted;
        obstacles.extend(pruned.obstacles);
        if !pruned.more {
            break;
        }
        if let Some(line) = &mut line {
            line.draw(&format!("deleted {deleted} jobs"));
        }
    }

    drop(line);
    for obstacle in obstacles {
        print_stderr(format!("some old jobs were kept: {obstacle}"));
    }
    Ok(deleted)
}
