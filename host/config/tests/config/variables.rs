//! `${NAME}` in the settings, and the env file.

use std::fs;
use std::path::Path;

use jobq_config::{EnvFile, Needs, Scope, Variables, check_valid_parts};
use jobq_queue::JobType;
use serde_json::{Value, json};

use super::{check_text, environment};

fn expand(case: &Value) -> Result<String, String> {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join(".env");
    fs::write(&file, case["file"].as_str().unwrap_or_default()).unwrap();
    let of_process = case["process"].as_object().into_iter().flatten();
    let of_process: Variables = of_process.map(|(name, value)| (name.clone(), value.as_str().unwrap())).collect();
    let variables = of_process.with_file(EnvFile::Named(file)).map_err(|error| error.to_string())?;
    variables.expand(case["text"].as_str().unwrap()).map_err(|error| error.to_string())
}

#[test]
fn the_cases_that_the_workers_pass_too() {
    let cases: Vec<Value> = serde_json::from_str(include_str!("../../../../tests/support/variables.json")).unwrap();
    for case in cases {
        match expand(&case) {
            Ok(expanded) => assert_eq!(expanded, case["expanded"], "{case}"),
            Err(error) => assert!(case["error"].as_str().is_some_and(|part| error.contains(part)), "{case}: {error}"),
        }
    }
}

#[test]
fn references_cannot_multiply_each_other_without_end() {
    let file = format!("A=x\n{}", "A=${A}${A}\n".repeat(64));
    assert!(expand(&json!({ "file": file, "text": "${A}" })).unwrap_err().contains("larger than 1 MiB"));
}

#[test]
fn a_reference_means_the_same_as_its_value() {
    let template = |[database, count, flag, host]: [&str; 4]| {
        format!(
            "[queue]\ndatabase = {database}\n[worker]\nconcurrency = {count}\nauto_reload = {flag}\n\
             [grants.api]\nhttp = ['https://{host}']\n\
             [jobs.a]\ngrants = ['api']\nmax_attempts = {count}\nenv = {{ HOST = '{host}' }}\n\
             [schedules.s]\ntype = 'a'\nevery = '1h'\npayload = {{ hosts = ['{host}'] }}"
        )
    };
    let variables = [("DATABASE", "a \"b\".db"), ("COUNT", "3"), ("HOST", "example.com")];
    let expanded = template(["'${DATABASE}'", "'${COUNT}'", "'${FLAG:-false}'", "${HOST}"]);
    let written = template(["'a \"b\".db'", "3", "false", "example.com"]);
    assert_eq!(check_text(&expanded, &variables).unwrap(), check_text(&written, &variables).unwrap());
}

#[test]
fn keys_placeholders_and_overrides_are_not_expanded() {
    let text = "[jobs.a]\nargs = ['$${{A}}']\nstdin = '$${{A}}'\nenv = { NUMBER = '${A}' }";
    let settings = check_text(text, &[("A", "1"), ("JOBQ_JOBS__A__ENV__OVERRIDE", "${A}")]).unwrap();
    let options = settings.resolve("a").options;
    assert_eq!([&options.grants.env["NUMBER"], &options.grants.env["OVERRIDE"]], ["1", "${A}"]);
    let shown = format!("{:?}", options.command);
    assert_eq!(shown.matches("$$").count(), 2, "{shown}");
}

#[test]
fn an_override_makes_the_reference_that_it_replaces_unnecessary() {
    check_text("[queue]\ndatabase = '${UNSET}'", &[("JOBQ_QUEUE__DATABASE", "a.db")]).unwrap();
}

#[test]
fn an_unset_variable_is_only_a_problem_where_it_is_needed() {
    let text = "
        queue.database = '${DATABASE}'
        plugins.dir = '${PLUGINS}'
        server = { listen = '0.0.0.0:7440', tokens = [{ name = 'a', sha256 = '${TOKEN}', roles = ['read'] }] }
        grants.api.http = ['${API}']
        grants.unused.http = ['${UNUSED}']
        jobs.a = { grants = ['api'], dirs = [{ host = '${DIR}', guest = '/data' }] }
        jobs.b = { priority = '${PRIORITY}', env = { B = '${B}' } }
        jobs.worker = { handler = 'external', env = { OF_WORKER = '${OF_WORKER}' } }
        schedules.s = { type = 'a', cron = '${CRON}' }";
    let handler = |name| Needs::Handler(JobType::parse(name).unwrap());
    for (needs, expected) in [
        (Needs::Everything, "DATABASE PLUGINS TOKEN API DIR PRIORITY B CRON"),
        (Needs::Queue, "DATABASE"),
        (Needs::Server, "TOKEN"),
        (Needs::Jobs, "DATABASE PRIORITY"),
        (Needs::Files, "PLUGINS"),
        (handler("a"), "PLUGINS API DIR"),
        (handler("worker"), "PLUGINS OF_WORKER"),
        (Needs::Release, "PLUGINS API DIR PRIORITY B CRON"),
    ] {
        let environment = environment(&[]).with_needs(needs.clone());
        let (_, problems) = check_valid_parts(text, "jobq.toml", Path::new(""), &environment).unwrap();
        let names =
            problems.iter().map(|it| it.message().split_once("the variable ").map_or(it.message(), |(_, rest)| rest));
        assert_eq!(names.collect::<Vec<_>>().join(" ").replace(" is not set", ""), expected, "{needs:?}");
    }
}

#[test]
fn an_unset_variable_takes_only_its_own_type_out_of_service() {
    let error = check_text("[jobs.a]\nhttp = ['https://${HOST}']", &[]).unwrap_err();
    let [problem] = error.problems() else { panic!("{error}") };
    assert_eq!(*problem.scope(), Scope::Type("a".to_owned()));
    assert_eq!(problem.message(), "`jobs.a.http` cannot be expanded: the variable HOST is not set");
    assert_eq!(problem.location(), Some(("jobq.toml", 2, 9)));
}
