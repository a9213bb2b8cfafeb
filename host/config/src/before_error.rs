//! Finds the queue in a file that has a syntax error, so that a typo doesn't keep an operator from the jobs.

use super::check::check_valid_parts;
use super::problem::{ConfigError, Problem, Scope, names_queue};
use super::settings::Settings;
use super::source::environment::Environment;
use super::source::location::Location;

/// Loads the tables before the one that has the first syntax error of `error`. Returns `None` if the rest of the file
/// may say which queue to use.
pub(crate) fn load(
    location: &Location,
    environment: &Environment,
    error: &ConfigError,
) -> Option<(Settings, Vec<Problem>)> {
    let file = location.read().ok()??;
    let name = file.path.display().to_string();
    let mut readable = readable_part(&file.text, first_line(error)?)?;
    // An error can be found long after its cause, such as an array that isn't closed.
    let (settings, mut problems) = loop {
        match check_valid_parts(&readable, &name, file.base(), environment) {
            Ok(loaded) => break loaded,
            Err(earlier) => readable = readable_part(&readable, first_line(&earlier)?)?,
        }
    };
    problems.extend(error.problems().iter().map(|problem| problem.clone().with_scope(Scope::Daemon)));
    Some((Settings { file: Some(file.path), ..settings }, problems))
}

fn first_line(error: &ConfigError) -> Option<usize> {
    let (_, line, _) = error.problems().first()?.location()?;
    Some(line)
}

/// Returns the text before the table that contains the one-based `error_line`, unless the rest mentions the queue.
fn readable_part(text: &str, error_line: usize) -> Option<String> {
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let up_to_error = &lines[..error_line.min(lines.len())];
    let header = up_to_error.iter().rposition(|line| line.trim_start().starts_with('[')).unwrap_or(0);
    let (readable, rest) = lines.split_at(header);
    if rest.iter().any(|line| mentions_queue(line)) { None } else { Some(readable.concat()) }
}

/// Returns whether a line has a key or a header that selects the queue. Comments and values don't count.
fn mentions_queue(line: &str) -> bool {
    let keys = line.split(['#', '=']).next().unwrap_or_default();
    keys.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').any(|word| word == "queue" || names_queue(word))
}

#[cfg(test)]
mod tests {
    use super::readable_part;

    #[test]
    fn the_rest_of_a_file_is_ignored_only_if_it_says_nothing_about_the_queue() {
        let queue = "[queue]\ndatabase = 'a.db'\n";
        let broken = "[jobs.a]\nenqueue = [ # for the queue\n";
        assert_eq!(readable_part(&format!("{queue}{broken}"), 4).as_deref(), Some(queue));
        assert_eq!(readable_part(&format!("{broken}{queue}"), 2), None);
        assert_eq!(readable_part("[queue]\ndatabase = 'a.db\n", 2), None);
        assert_eq!(readable_part("[qeue\ndatabase = 'a.db'\n", 1), None);
        assert_eq!(readable_part("oops", 1).as_deref(), Some(""));
    }
}
