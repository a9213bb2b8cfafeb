//! A problem in one job type's settings affects only that type.

use std::fs;

use crate::project::TestProject;

/// The ways in which the table of the type `bad` can be wrong, each with a part of its message.
const MISTAKES: [(&str, &str); 5] = [
    ("lease = '1s'", "unknown key `lease`"),
    ("timeout = 'soon'", "`jobs.bad.timeout`"),
    ("secrets = { KEY = { file = 'nowhere' } }", "cannot be read"),
    ("secrets = { KEY = { env = 'NOT_SET' } }", "is not set"),
    ("dirs = [{ host = '.', guest = '/d' }]", "read the database"),
];

fn project(settings: &str) -> TestProject {
    let project = TestProject::new(settings);
    project.plugin("good", "env").plugin("bad", "env");
    project
}

fn run(project: &TestProject, job_type: &str) -> String {
    let output = project.jobq(&["enqueue", job_type, "{}", "--wait=5m"]);
    assert_eq!(output.code, 0, "{output:?}");
    output.stdout
}

fn both(colour: &str, mistake: &str) -> String {
    let env = format!("env = {{ COLOUR = '{colour}' }}");
    format!("[jobs.good]\n{env}\n[jobs.bad]\n{env}\n{mistake}\n")
}

#[gate_test]
fn at_start_up_the_type_stays_out_of_service_until_it_is_corrected() {
    for (mistake, message) in MISTAKES {
        let project = project(&both("red", mistake));
        let daemon = project.daemon();
        let waiting = project.enqueue("bad", "{}", &[]);
        assert!(run(&project, "good").contains("red"));
        assert_eq!(project.await_settings_problem(message)["type"], "bad");
        project.await_plugin("bad", "held");

        let why = project.jobq(&["why", &waiting]);
        assert!(why.stdout.starts_with("`bad` is out of service") && why.stdout.contains(message), "{why:?}");
        assert_eq!(project.show(&waiting)["attempts"], 0);

        project.configure(&both("red", ""));
        assert!(project.await_status(&waiting, "completed")["result"].to_string().contains("red"));
        daemon.stop();
    }
}

#[test]
fn on_a_reload_the_type_keeps_its_last_good_settings() {
    let project = project(&both("red", ""));
    let daemon = project.daemon();
    run(&project, "bad");
    for (number, (mistake, message)) in MISTAKES.into_iter().enumerate() {
        let colour = format!("colour {number}");
        project.configure(&both(&colour, mistake));
        let output = project.reload();
        let is_reported = output.stdout.contains("type `bad` keeps its previous") && output.stdout.contains(message);
        assert!(output.code == 2 && is_reported, "{output:?}");
        assert!(run(&project, "good").contains(&colour));
        assert!(run(&project, "bad").contains("red"));
    }
    daemon.stop();
}

#[test]
fn a_new_grant_that_endangers_another_type_rejects_only_its_own() {
    let reader = "[jobs.good]\ndirs = [{ host = 'outer/inner', guest = '/d' }]\n";
    let project = project(reader);
    fs::create_dir_all(project.path("outer/inner")).unwrap();
    let daemon = project.daemon();
    project.configure(&format!("{reader}[jobs.new]\ndirs = [{{ host = 'outer', guest = '/d', write = true }}]\n"));
    assert_eq!(project.await_settings_problem("could replace with a symbolic link")["type"], "new");
    run(&project, "good");
    daemon.stop();
}

#[test]
fn a_rejected_type_leaves_the_limits_on_the_queue_alone() {
    let project = project("[jobs.bad]\nmax_running = 1\n");
    assert_eq!(project.jobq(&["run", "--drain"]).code, 0);
    project.configure("[jobs.bad]\nmax_runing = 1\n");
    project.assert_exit(&["run", "--drain"], 2, "type `bad` is out of service");
    assert_eq!(project.count("SELECT max_running FROM jobs__types WHERE type = 'bad'"), 1);
}

#[gate_test]
fn commands_that_only_need_the_database_warn_and_go_on() {
    let project = project("");
    let id = project.enqueue("good", "{}", &[]);
    for mistake in ["[jobs.bad]\nlease = '1s'", "[server]\nlisen = 1", "[sever]\nlisten = 'off'", "[jobs.bad]\nx = ["] {
        project.configure(mistake);
        for command in [&["list"][..], &["status"], &["why", &id], &["cancel", &id], &["retry", &id]] {
            project.assert_exit(command, 0, "warning: jobq.toml:");
        }
    }
}

#[test]
fn no_command_guesses_the_queue_or_the_retention() {
    let project = project("");
    project.enqueue("good", "{}", &[]);
    for mistake in [
        "[queue]\ndatabse = 'b'",
        "[qeue]\ndatabase = 'b'",
        "[jobs.bad]\ndatabase = 'b'",
        "x = [\n[queue]\ntable = 'b'",
    ] {
        project.configure(mistake);
        project.assert_exit(&["list"], 2, "jobq.toml:");
    }
    project.configure("[retention]\ndead = 'forever'");
    project.assert_exit(&["cleanup"], 2, "retention.dead");
}
