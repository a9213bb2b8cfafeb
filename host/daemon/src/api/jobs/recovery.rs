//! Explains what a manual retry does with a job's steps and parents.

use jobq_queue::policy::rerun::{reopened, starting_point};
use jobq_queue::{DependencyState, DropSteps, Id, Inspector, Relative, SignalRecord, StepRecord, StoreError};

use super::waits::has_timed_out;
use crate::api::format::cell::cell;

/// Returns what the user should know about the retry of job `id`, which has dropped these `steps`. It names steps only if
/// `may_read` is true, and other jobs only if `may_read_all` is.
pub(crate) async fn note(
    store: &dyn Inspector,
    id: &Id,
    steps: &DropSteps,
    may_read: bool,
    may_read_all: bool,
) -> Result<Option<String>, StoreError> {
    let mut notes = Vec::new();
    let relatives = store.relatives(id).await?;
    if relatives.lacks_parent {
        let waived =
            relatives.parents.iter().find(|parent| may_read_all && parent.dependency == DependencyState::Waived);
        let parent = match waived {
            Some(Relative { id, status, .. }) => format!("its parent {}, which is {status}", cell(id.as_str(), 255)),
            None => "a parent that didn't complete".to_owned(),
        };
        notes.push(format!("it runs without {parent}"));
    }
    if may_read && *steps == DropSteps::None {
        notes.extend(kept_failure(&id.to_string(), &store.steps(id).await?));
    }
    if may_read && matches!(steps, DropSteps::From(_)) {
        notes.extend(kept_signal(&store.steps(id).await?, &store.waits(id).await?.signals));
    }
    Ok(if notes.is_empty() { None } else { Some(notes.join(". ")) })
}

/// Returns a warning if one of a job's `signals` will reach a wait that isn't among its remaining `steps`.
fn kept_signal(steps: &[StepRecord], signals: &[SignalRecord]) -> Option<String> {
    let signal = signals.iter().find(|signal| steps.iter().all(|step| step.name != signal.name))?;
    Some(format!(
        "the signal `{}` still applies, even if the repeated steps return other values; a fresh retry deletes it",
        cell(&signal.name, 128)
    ))
}

/// Returns a warning if a plain retry would keep a failure among the job's `steps`. `id` must be safe to print.
pub(crate) fn kept_failure(id: &str, steps: &[StepRecord]) -> Option<String> {
    let step = steps.iter().rfind(|step| step.has_failed() && step.is_caught)?;
    let name = cell(&step.name, 128);
    let command = retry_from(id, steps, step);
    let later = match steps.last().filter(|last| last.position > step.position) {
        Some(last) => format!("a later step or wait, such as `{}`,", cell(&last.name, 128)),
        None => "a later step or wait".to_owned(),
    };
    Some(format!(
        "`{name}` stays failed, because {later} may have acted on that. {command} tries it again and repeats the \
         later steps, but undoes none of them. If the steps are independent, make them child jobs, which you can retry \
         one by one"
    ))
}

/// Says how to run a dead or cancelled job again. `id` is already safe to print.
pub(super) fn recovery(id: &str, steps: &[StepRecord], signals: &[SignalRecord]) -> String {
    let from = |step: &StepRecord| retry_from(id, steps, step);
    let waits = || steps.iter().filter(|step| step.is_wait() && step.has_failed());
    let repair = |step: &StepRecord| {
        let name = cell(&step.name, 128);
        let jobs = if step.failures == 1 { "1 job".to_owned() } else { format!("{} jobs", step.failures) };
        format!("its wait `{name}` found {jobs} dead or cancelled; retry any that `jobq show {id}` still lists")
    };
    let reopened = reopened(steps);
    if let Some(step) = waits().rfind(|step| !reopened.contains(step.name.as_str())) {
        return format!("{}, and then {} repeats that wait and the later steps", repair(step), from(step));
    }
    if let Some(step) = waits().next() {
        return format!("{}, and then `jobq retry {id}` waits again", repair(step));
    }
    if let Some(ExpiredRace { first, sleep }) = expired_race(steps) {
        let name = cell(&sleep.name, 128);
        return format!(
            "`jobq retry {id}` runs it again, but `{name}` would win its race again; {} repeats the race",
            from(first)
        );
    }
    if let Some(last) = steps.last()
        && has_timed_out(last, signals)
    {
        let name = cell(&last.name, 128);
        return format!("`jobq retry {id}` runs it again, but `{name}` stays timed out; {} waits again", from(last));
    }
    match kept_failure(id, steps) {
        None => format!("`jobq retry {id}` runs it again"),
        Some(warning) => format!("`jobq retry {id}` runs it again, but {warning}"),
    }
}

/// Returns the command that runs `step` again, with a caveat if it has to start at an earlier step.
fn retry_from(id: &str, steps: &[StepRecord], step: &StepRecord) -> String {
    let start = starting_point(steps, step);
    let command = format!("`jobq retry {id} --from {}`", argument(&start.name));
    if start.name == step.name {
        return command;
    }
    format!("{command} (which has to repeat all of `{}`)", cell(&start.name, 128))
}

/// Waits that began together, of which a sleep has ended while a signal or jobs were still awaited.
struct ExpiredRace<'a> {
    first: &'a StepRecord,
    sleep: &'a StepRecord,
}

/// Returns the job's last waits, if they form an [`ExpiredRace`].
fn expired_race(steps: &[StepRecord]) -> Option<ExpiredRace<'_>> {
    let last = steps.iter().rfind(|step| step.is_wait())?;
    let race = || steps.iter().filter(|step| step.is_wait() && step.begun_at == last.begun_at);
    let is_sleep = |step: &StepRecord| step.wait == Some(jobq_queue::WaitKind::Sleep);
    if !race().any(|step| !is_sleep(step) && step.finished_at.is_none()) {
        return None;
    }
    let sleep = race().find(|step| is_sleep(step) && step.finished_at.is_some())?;
    Some(ExpiredRace { first: race().next()?, sleep })
}

/// Returns a step's name for a suggested command. The user may paste the command into a shell, and the handler chose
/// the name, so it is included only if it is safe without quoting.
pub(super) fn argument(name: &str) -> &str {
    let is_word = !name.starts_with('-') && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:".contains(c));
    if is_word { name } else { "NAME" }
}
