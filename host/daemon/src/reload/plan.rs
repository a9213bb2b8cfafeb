//! Decides which of the saved settings a running daemon accepts, and which new plugins must wait.

use std::collections::BTreeSet;

use jobq_config::{Problem, Settings, suggest};
use jobq_queue::{Remedy, SettingsProblem};
use jobq_sandbox::table_of;

use super::isolation::{self, LastGood, Sorted};
use super::saved::Parsed;
use super::weakening::weakenings;

/// Why the settings were read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trigger {
    /// A file has changed.
    Saved,
    /// An operator has run `jobq reload` or sent SIGHUP.
    Requested,
}

/// What to do about the saved settings.
#[derive(Debug)]
pub(super) struct Plan {
    /// The settings to switch to, or `None` if nothing changes.
    pub(super) accepted: Option<Settings>,
    /// Why saved settings aren't accepted.
    pub(super) reports: Vec<SettingsProblem>,
    /// The mistakes in the files, for the log.
    pub(super) problems: Vec<Problem>,
    pub(super) held: Held,
}

/// The types whose saved settings aren't accepted. A new plugin may rely on those settings, so it must not serve them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Held {
    All,
    Types(BTreeSet<String>),
}

impl Held {
    pub(super) fn includes(&self, job_type: &str) -> bool {
        match self {
            Self::All => true,
            Self::Types(types) => types.contains(job_type),
        }
    }
}

impl Plan {
    /// Changes nothing, because of `problems` that leave it unknown what the file was meant to say.
    pub(super) fn reject(problems: Vec<Problem>) -> Self {
        let message = format!("the settings were rejected, and nothing was changed: {}", isolation::summary(&problems));
        Self { accepted: None, reports: vec![of_file(Remedy::Fix, message)], problems, held: Held::All }
    }

    pub(super) fn new(parsed: Parsed, last_good: LastGood<'_>, trigger: Trigger) -> Self {
        let Parsed { mut settings, problems, is_empty } = parsed;
        let current = last_good.settings;
        if settings.file.is_none()
            && let Some(file) = &current.file
        {
            let file = file.display();
            let message =
                format!("nothing was changed: `{file}` no longer exists; a restart without it would use the defaults");
            let reports = vec![of_file(Remedy::Fix, message)];
            return Self { accepted: None, reports, problems: Vec::new(), held: Held::All };
        }

        let sorted = Sorted::new(problems.clone());
        isolation::isolate(&mut settings, &sorted.by_type, Some(last_good));
        let mut reports = isolation::reports(&settings, &sorted.by_type);
        let rejected: BTreeSet<String> = sorted.by_type.into_keys().collect();
        if !sorted.of_file.is_empty() {
            let mut plan = Self::reject(sorted.of_file);
            plan.reports.extend(reports);
            return Self { problems, held: held_without(&settings, current, rejected), ..plan };
        }

        if settings.server.tls.is_none() && current.server.tls.is_some() {
            let message = "`tls` was removed from [server], but the HTTP API keeps its certificate: switching to plain \
                           HTTP requires a restart";
            reports.push(of_file(Remedy::Restart, message.to_owned()));
            settings.server.tls.clone_from(&current.server.tls);
        }

        if trigger == Trigger::Saved
            && let Some(reason) = why_not_automatically(&settings, last_good, is_empty)
        {
            let message =
                format!("the saved settings aren't in effect, because {reason}; run `jobq reload` to apply them");
            reports.insert(0, of_file(Remedy::Reload, message));
            return Self { accepted: None, reports, problems, held: held_without(&settings, current, rejected) };
        }
        Self { accepted: Some(settings), reports, problems, held: Held::Types(rejected) }
    }
}

/// Returns why an operator has to ask for the change to `new`, if so.
fn why_not_automatically(new: &Settings, last_good: LastGood<'_>, is_empty: bool) -> Option<String> {
    let current = last_good.settings;
    if current.changes(new).is_empty() {
        return None;
    }
    if !current.auto_reload {
        return Some("`worker.auto_reload` is off".to_owned());
    }
    if is_empty {
        return Some("the file is empty".to_owned());
    }
    if let Some((name, typo)) = misspelt_type(new, last_good) {
        let typo = table_of(&typo);
        let table = table_of(&name);
        return Some(format!("{typo} looks like a misspelling of {table}, whose plugin would lose its settings"));
    }
    let weakenings = weakenings(current, new, last_good.known_tokens);
    match &weakenings[..] {
        [] => None,
        [only] => Some(format!("the change {only}")),
        [first, others @ ..] => Some(format!("the change {first} (and {} more like it)", others.len())),
    }
}

/// Finds a served type whose table is replaced in `new` by one with a similar name. Returns both names.
fn misspelt_type(new: &Settings, last_good: LastGood<'_>) -> Option<(String, String)> {
    let current = last_good.settings;
    let is_dropped = |name: &&String| current.resolve(name).has_table() && !new.resolve(name).has_table();
    let mut dropped = last_good.served.iter().filter(is_dropped);
    let added: Vec<&str> =
        new.plugins.types.keys().map(String::as_str).filter(|name| !current.resolve(name).has_table()).collect();
    // Only a single new table is considered, because comparing many with many would take quadratic time.
    let [typo] = added[..] else { return None };
    let name = dropped.find(|name| suggest::closest(typo, [name.as_str()]).is_some())?;
    Some((name.clone(), typo.to_owned()))
}

/// Returns the types that are held if a daemon keeps `current` instead of `saved`: those that differ, and those in
/// `rejected`.
fn held_without(saved: &Settings, current: &Settings, mut rejected: BTreeSet<String>) -> Held {
    if saved.worker.job_types.defaults() != current.worker.job_types.defaults() {
        return Held::All;
    }
    rejected.extend(current.changed_types(saved).iter().map(ToString::to_string));
    Held::Types(rejected)
}

/// Reports each of `settings` that can't take effect in a daemon that has `started_with` others.
pub(super) fn restarts(started_with: &Settings, settings: &Settings) -> Vec<SettingsProblem> {
    let report = |key| of_file(Remedy::Restart, format!("`{key}` has changed, but only takes effect after a restart"));
    started_with.needs_restart(settings).into_iter().map(report).collect()
}

pub(super) fn of_file(remedy: Remedy, message: String) -> SettingsProblem {
    SettingsProblem { remedy, job_type: None, message }
}
