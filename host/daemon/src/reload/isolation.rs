//! Confines a problem in one job type to that type. The type keeps its last good settings. It is out of service if it
//! has none, or if they grant something that the rejected ones don't.

use std::collections::{BTreeMap, BTreeSet};

use jobq_config::{AccessToken, Problem, Scope, SecretSource, Settings};
use jobq_queue::{JobType, Remedy, SettingsProblem, TypePattern};
use jobq_sandbox::{Grants, Secrets};

/// Problems, sorted by what they affect.
#[derive(Debug, Default)]
pub(super) struct Sorted {
    /// The problems that invalidate the whole file.
    pub(super) of_file: Vec<Problem>,
    pub(super) by_type: BTreeMap<String, Vec<Problem>>,
}

impl Sorted {
    pub(super) fn new(problems: Vec<Problem>) -> Self {
        let mut sorted = Self::default();
        for problem in problems {
            match problem.scope() {
                Scope::Queue | Scope::Daemon => sorted.of_file.push(problem),
                Scope::Type(name) => sorted.by_type.entry(name.clone()).or_default().push(problem),
            }
        }
        sorted
    }
}

/// What a daemon is running with.
#[derive(Clone, Copy)]
pub(super) struct LastGood<'a> {
    pub(super) settings: &'a Settings,
    /// The types that a plugin serves. Those without a table of their own are served with the defaults.
    pub(super) served: &'a BTreeSet<String>,
    /// Every token that has been in effect since an operator last asked for a reload, in its latest form.
    pub(super) known_tokens: &'a BTreeMap<String, AccessToken>,
}

/// Replaces the settings of the types in `rejected`. `last_good` is `None` at start-up.
pub(super) fn isolate(
    settings: &mut Settings,
    rejected: &BTreeMap<String, Vec<Problem>>,
    last_good: Option<LastGood<'_>>,
) {
    let tables = rejected.keys().filter_map(|name| TypePattern::parse(name).ok());
    let revoking: Vec<TypePattern> =
        tables.filter(|table| last_good.is_some_and(|old| lacks_grant(settings, old.settings, table))).collect();

    settings.secrets.retain(|secret| !rejected.contains_key(secret.job_type().as_str()));
    if let Some(last_good) = last_good {
        let kept = last_good.settings.secrets.iter().filter(|secret| rejected.contains_key(secret.job_type().as_str()));
        settings.secrets.extend(kept.cloned());
    }

    for pattern in rejected.keys().filter_map(|name| TypePattern::parse(name).ok()) {
        isolate_pattern(settings, &pattern, last_good.map(|last_good| last_good.settings));
    }
    // A table with an invalid name has already been left out.
    for job_type in rejected.keys().filter_map(|name| JobType::parse(name).ok()) {
        let name = job_type.as_str();
        match last_good {
            Some(LastGood { settings: old, served, .. }) if old.resolve(name).has_table() || served.contains(name) => {
                settings.worker.job_types.copy_table(&job_type, &old.worker.job_types);
                match old.plugins.types.get(name) {
                    Some(source) => settings.plugins.types.insert(name.to_owned(), source.clone()),
                    None => settings.plugins.types.remove(name),
                };
            }
            _ => take_out_of_service(settings, &(&job_type).into()),
        }
    }
    for table in &revoking {
        take_out_of_service(settings, table);
    }
}

/// Returns whether `table` has a grant in `old` that its valid parts in `new` lack. That may be a revocation or a typo,
/// so its jobs can run neither with the grant nor without it.
fn lacks_grant(new: &Settings, old: &Settings, table: &TypePattern) -> bool {
    let [Some(before), Some(after)] = [old, new].map(|settings| settings.worker.job_types.table(table)) else {
        return false;
    };
    // A secret that can't be read has no value, but is still listed.
    let is_listed = |secret: &SecretSource| {
        new.secrets
            .iter()
            .any(|it| it.job_type() == table && it.name() == secret.name() && it.origin() == secret.origin())
    };
    let others = Grants { secrets: Secrets::default(), headers: Vec::new(), ..before.grants.clone() };
    !old.secrets.iter().filter(|secret| secret.job_type() == table).all(is_listed)
        || others.common_with(&after.grants) != others
        || before.read_results.intersection(&after.read_results) != before.read_results
}

/// Gives a pattern the ceiling that it has in `old`, or else takes its types out of service.
fn isolate_pattern(settings: &mut Settings, pattern: &TypePattern, old: Option<&Settings>) {
    let Some(prefix) = pattern.prefix() else { return };
    if let Some(old) = old
        && let Some((_, ceiling)) = old.worker.job_types.patterns().find(|(other, _)| *other == pattern)
        && let Some(source) = old.plugins.prefixes.get(prefix)
    {
        settings.worker.job_types.set_pattern(pattern.clone(), ceiling.clone());
        settings.plugins.prefixes.insert(prefix.to_owned(), source.clone());
    } else {
        take_out_of_service(settings, pattern);
    }
}

/// The type keeps its valid parts, so that its jobs can still be enqueued.
fn take_out_of_service(settings: &mut Settings, name: &TypePattern) {
    if let Some(options) = settings.worker.job_types.table_mut(name) {
        options.is_out_of_service = true;
        options.grants = Grants::default();
    }
}

/// Returns one report for each of the `rejected` types. `settings` are those that result from [`isolate`].
pub(super) fn reports(settings: &Settings, rejected: &BTreeMap<String, Vec<Problem>>) -> Vec<SettingsProblem> {
    let report = |(name, problems): (&String, &Vec<Problem>)| {
        let is_out_of_service = settings.resolve(name).options.is_out_of_service || TypePattern::parse(name).is_err();
        let effect = if is_out_of_service { "is out of service" } else { "keeps its previous settings" };
        let message = format!("type `{name}` {effect}: {}", summary(problems));
        SettingsProblem { remedy: Remedy::Fix, job_type: Some(name.clone()), message }
    };
    rejected.iter().map(report).collect()
}

/// Describes the first of `problems`, and counts the others.
pub(super) fn summary(problems: &[Problem]) -> String {
    let first = problems.first().map(Problem::summary).unwrap_or_default();
    match problems.len() {
        0 | 1 => first,
        count => format!("{first}; `jobq check` shows {} more", count - 1),
    }
}
