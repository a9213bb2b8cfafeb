//! `jobq releases`: lists what `jobq deploy` and `jobq rollback` have done.

use crate::client::Call;
use crate::context::Access;
use crate::context::Context;
use crate::exit::Code;
use crate::print::output::Format;
use crate::print::render::short_digest;
use jobq_daemon::api::format::when;
use jobq_daemon::api::releases::{ChangedType, ReleaseObject, Releases};
use jobq_hosting::Action;
use jobq_queue::TenantName;
use jobq_queue::Timestamp;

use crate::print::output::{self, Column, cell, print_stderr};
use crate::print::release::verb;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Lists up to 20 releases, newest first, with one line for each type or schedule
that they changed. A type's digest is the one that `jobq show` gives for its
attempts, and that `--digest` selects. The attempts of external workers have none.

Examples:
  jobq releases
  jobq list --status dead --digest 3f6b8c2d4e10";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// List this tenant's releases, instead of the token's own
    #[arg(long, value_name = "NAME", value_parser = TenantName::parse)]
    tenant: Option<TenantName>,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    context.call(Access::Read, async |client| {
        let Releases { releases } =
            client.send(Call::get("/v1/releases").optional_query("tenant", args.tenant.as_ref())).await?;
        if releases.is_empty() && context.format() == Format::Table {
            client.note_missing_daemon().await;
            print_stderr("there are no releases");
        } else {
            output::many(context.format(), &releases, || render_text(&releases, client.now()))?;
        }
        Ok(Code::Ok)
    })
}

fn render_text(releases: &[ReleaseObject], now: Timestamp) -> String {
    let columns = [
        Column::Whole("RELEASE"),
        Column::Whole("WHEN"),
        Column::Extra("BY"),
        Column::Optional("NOTE"),
        Column::Whole("DIGEST"),
        Column::Cut("CHANGE"),
    ];
    let mut rows = Vec::new();
    for release in releases {
        let types = release.types.iter().map(|it| (it.digest.as_deref(), describe(it)));
        let schedules = release.schedules.iter().map(|it| (None, format!("{} schedule {}", verb(it.action), it.name)));
        let mut changes: Vec<(Option<&str>, String)> = types.chain(schedules).collect();
        if changes.is_empty() {
            changes.push((None, "nothing".to_owned()));
        }

        let mut head = heading(release, now);
        for (digest, change) in changes {
            let [number, when, by, note] = std::mem::take(&mut head);
            rows.push([number, when, by, note, digest.map_or("-".to_owned(), short_digest), change]);
        }
    }
    output::table(columns, rows)
}

/// Returns the cells that only a release's first line has.
fn heading(release: &ReleaseObject, now: Timestamp) -> [String; 4] {
    let note = match (release.undoes, release.undone_by) {
        (Some(undone), _) => format!("undoes {undone}"),
        (None, Some(_)) => "rolled back".to_owned(),
        (None, None) => String::new(),
    };
    [release.release.to_string(), when::relative(release.released_at.0, now), cell(&release.released_by, 60), note]
}

fn describe(ChangedType { name, action, changes, .. }: &ChangedType) -> String {
    match action {
        Action::Change => format!("change {name}: {}", changes.join(", ")),
        _ => format!("{} {name}", verb(*action)),
    }
}
