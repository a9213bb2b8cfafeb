//! `${NAME}` in the settings, and the env file.

use std::fs;
use std::path::Path;

use jobq_config::{EnvFile, Environment, ExpansionBudget, Needs, Scope, Variables, check_valid_parts};
use jobq_queue::JobType;
use serde_json::Value;

use super::{check_text, environment};

/// A file is a string, or a list of strings that each have a number of repetitions.
fn bytes_of(case: &Value) -> Vec<u8> {
    let repeated = |part: &Value| part[0].as_str().unwrap().repeat(part[1].as_u64().unwrap() as usize);
    let text: String = match &case["file"] {
        Value::Array(parts) => parts.iter().map(repeated).collect(),
        text => text.as_str().unwrap_or_default().to_owned(),
    };
    match case["encoding"].as_str() {
        None => text.into_bytes(),
        Some("latin-1") => text.chars().map(|c| u8::try_from(c).unwrap()).collect(),
        Some("utf-16le") => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        Some(other) => panic!("unknown encoding {other}"),
    }
}

fn expand(case: &Value) -> Result<String, String> {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join(".env");
    fs::write(&file, bytes_of(case)).unwrap();
    let of_process = case["process"].as_object().into_iter().flatten();
    let of_process: Variables = of_process.map(|(name, value)| (name.clone(), value.as_str().unwrap())).collect();
    let variables = of_process.with_file(EnvFile::Named(file)).map_err(|error| error.to_string())?;
    let expanded = variables.expand(case["text"].as_str().unwrap(), &mut ExpansionBudget::default());
    expanded.map_err(|error| error.to_string().replace(&format!("{}/", dir.path().display()), ""))
}

/// Returns the environment of a process without variables, whose `.env` has `text`.
fn with_env_file(dir: &Path, text: &str) -> Environment {
    fs::write(dir.join(".env"), text).unwrap();
    Environment::new(Variables::default().with_file(EnvFile::Default(dir.join(".env"))).unwrap())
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
fn the_references_of_the_settings_share_one_limit() {
    let text: String = (0..50).map(|number| format!("jobs.a.env.V{number} = '${{BIG}}'\n")).collect();
    let error = check_text(&text, &[("BIG", "x".repeat(400_000).as_str())]).unwrap_err();
    assert_eq!(error.problems().len(), 9);
    assert!(error.problems()[0].message().contains("add up to more than 16 MiB"), "{error}");
}

#[test]
fn an_invalid_line_affects_only_the_setting_that_it_is_for() {
    let dir = tempfile::tempdir().unwrap();
    let postgres = "queue.database = 'postgres://ana@localhost/shop'";
    for (line, settings, expected) in [
        ("JOBQ_OF_ANOTHER__PROGRAM: 1", "", None),
        ("JOBQ_QUEUE__DATABASE: a.db", "", Some(Scope::Queue)),
        ("JOBQ_WORKER__CONCURRENCY: 1", "", Some(Scope::Daemon)),
        ("JOBQ_JOBS__A__PRIORITY: 1", "[jobs.a]", Some(Scope::Type("a".to_owned()))),
        ("PGPORT: 5433", "", None),
        ("PGUSER: bob", postgres, None),
        ("PGPORT: 5433", postgres, Some(Scope::Queue)),
    ] {
        let environment = with_env_file(dir.path(), line);
        let (_, problems) = check_valid_parts(settings, "jobq.toml", Path::new(""), &environment).unwrap();
        assert_eq!(problems.first().map(|problem| problem.scope().clone()), expected, "{line}: {problems:?}");
        assert!(problems.iter().all(|problem| problem.message().contains(" on line 1 of ")), "{problems:?}");
    }
}

#[test]
fn a_reload_does_not_drop_the_overrides_of_a_file_that_has_become_unreadable() {
    let dir = tempfile::tempdir().unwrap();
    let overriding = with_env_file(dir.path(), "JOBQ_WORKER__CONCURRENCY=1");
    let unrelated = with_env_file(dir.path(), "PORT=3000");
    fs::File::create(dir.path().join(".env")).unwrap().set_len(2 << 20).unwrap();
    assert!(overriding.reread().unwrap_err().to_string().contains("larger than 1 MiB"));
    assert!(unrelated.reread().unwrap().variables().unreadable().is_some());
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
