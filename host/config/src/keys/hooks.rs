//! `[hooks.NAME]`: URLs to notify when something goes wrong.

use std::collections::BTreeSet;
use std::time::Duration;

use jobq_queue::JobType;
use jobq_sandbox::table_of;
use jobq_sandbox::{HttpGrant, OriginError};
use jobq_worker::{HookEvent, HookOptions, JobTypes, ServedTypes};
use serde_json::json;

use super::tables::served_types;
use crate::kind;
use crate::kind::{Kind, duration, list, word};
use crate::problem::{Findings, Problem, Scope, shown};
use crate::section::{DeclaredKey, Section, subtable_path};
use crate::setting::Setting;
use crate::source::tree::{Entry, Shape, Value};

const LATE: std::ops::RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(366 * 86_400);
const EVERY: std::ops::RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(86_400);

#[derive(Debug, Default)]
pub(crate) struct Hooks {
    pub(crate) all: Vec<HookOptions>,
    /// The keys that a `[hooks.NAME]` table may have. Empty if there are no hooks.
    pub(crate) keys: Vec<DeclaredKey>,
}

/// Reads `[hooks]`. A hook with a problem is left out. `rejected` holds the scopes of the problems in `[jobs]`.
pub(crate) fn read(hooks: Option<&Value>, job_types: &JobTypes, rejected: &[Scope], findings: &mut Findings) -> Hooks {
    let mut read = Hooks::default();
    let Some(value) = hooks else { return read };
    let setting = Setting { path: "hooks".to_owned(), value };
    let Some(table) = findings.take(setting.table("a [hooks.NAME] table for each hook")) else { return read };
    for entry in &table.entries {
        if JobType::parse(&entry.key).is_err() {
            let problem = Problem::new(format!("`{}` is not a valid hook name", shown(&entry.key)));
            findings.problems.push(problem.at(&entry.key_span, JobType::EXPECTED));
            continue;
        }
        let path = subtable_path("hooks", &entry.key);
        require_url(entry, &path, findings);
        let mut section = Section::open(path, Some(&entry.value), findings);
        if let Some(hook) = read_one(&mut section, &entry.key, job_types, rejected) {
            read.all.push(hook);
        }
        read.keys = section.close();
    }
    read
}

fn require_url(entry: &Entry, path: &str, findings: &mut Findings) {
    let Shape::Table(table) = &entry.value.shape else { return };
    if table.get("url").is_none() {
        let problem = Problem::new(format!("`{path}` has no `url`"));
        findings
            .problems
            .push(problem.at(&entry.key_span, "expected url = \"https://…\", the address to post notifications to"));
    }
}

fn read_one(
    section: &mut Section<'_, '_>,
    name: &str,
    job_types: &JobTypes,
    rejected: &[Scope],
) -> Option<HookOptions> {
    let url = section.optional("url", url());
    let mut on: BTreeSet<HookEvent> = HookEvent::WORDS.iter().map(|(_, event)| *event).collect();
    let events = list("a list such as [\"dead\", \"late\"]", word(HookEvent::WORDS));
    section.key("on", events.map(|events| events.into_iter().collect()), &mut on);
    let mut late_after = Duration::from_secs(300);
    let mut every = Duration::from_secs(60);
    section.key("late_after", duration(LATE, late_after), &mut late_after);
    section.key("every", duration(EVERY, every), &mut every);
    let mut types = ServedTypes::All;
    section.key("types", served_types(), &mut types);
    let mut job_type = JobType::parse("webhook").ok()?;
    section.key("type", kind::job_type(), &mut job_type);

    let (url, needed) = url?;
    let grants = &job_types.resolve(job_type.as_str()).options.grants.http;
    // The grants of a rejected type may be incomplete, and its problem must not spread to the whole file.
    let are_grants_known = !rejected.contains(&Scope::Type(job_type.to_string()));
    if are_grants_known && !grants.iter().any(|grant| grant.includes(&needed)) {
        section.refuse("url", |setting| {
            let problem = setting.problem("is not granted", format!("`{job_type}` may not send requests there"));
            problem.with_help(format!("add \"{needed}\" to `http` in {}", table_of(job_type.as_str())))
        });
        return None;
    }
    Some(HookOptions { name: name.to_owned(), url, on, types, late_after, every, job_type })
}

/// A URL, and the grant that a request to it needs.
fn url<'k>() -> Kind<'k, (String, HttpGrant)> {
    Kind::new(json!({ "type": "string", "pattern": "^https?://[^/?#@]+([/?].*)?$" }), |setting| {
        let expected = "a URL such as \"https://hooks.example.com/jobq\"";
        let text = setting.text(expected)?;
        let needed = HttpGrant::for_url(text).map_err(|error| {
            let help = match error {
                OriginError::ExtraParts => "remove the user name".to_owned(),
                error => error.to_string(),
            };
            setting.problem("is not a valid URL", format!("expected {expected}")).with_help(help)
        })?;
        Ok((text.to_owned(), needed))
    })
}
