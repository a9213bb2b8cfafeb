//! The deploy of a whole project replaces what the project had, and says what it doesn't send.

use serde_json::json;

use super::support::start;
use crate::project::{CommandOutput, TestProject};
use crate::server::client::Served;

fn schedule(name: &str, job_type: &str) -> String {
    format!("[schedules.'acme.{name}']\ntype = 'acme.{job_type}'\nevery = '30d'\n")
}

fn project(job_type: &str, settings: &str) -> TestProject {
    let project = TestProject::at(None, settings);
    project.plugin(&format!("acme.{job_type}"), "echo");
    project
}

#[track_caller]
fn succeed(served: &Served, project: &TestProject, args: &[&str]) -> CommandOutput {
    let output = served.remote(project, args);
    assert_eq!(output.code, 0, "{output:?}");
    output
}

fn schedules(served: &Served) -> String {
    let listed = served.read("acme", "/v1/schedules");
    let names = listed["schedules"].as_array().unwrap().iter().map(|it| it["name"].as_str().unwrap());
    names.map(|name| name.trim_start_matches("acme.")).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_renamed_schedule_is_removed_and_a_rollback_brings_it_back() {
    let served = start("");
    let shop = project("bill", &schedule("old", "bill"));
    let other = project("mail", &(schedule("of-mail", "mail") + &schedule("of-other", "bill")));
    succeed(&served, &shop, &["deploy"]);
    succeed(&served, &other, &["deploy"]);
    let at_run_time = served.acme("PUT", "/v1/schedules/acme.by-api", &json!({ "type": "acme.bill", "every": "30d" }));
    assert_eq!(at_run_time.status, 201);
    succeed(&served, &shop, &["schedule", "pause", "acme.old"]);

    shop.configure(&schedule("new", "bill"));
    succeed(&served, &shop, &["deploy", "plugins/acme.bill.wasm"]);
    assert!(succeed(&served, &shop, &["deploy", "--dry-run"]).stdout.contains("remove schedule acme.old"));
    assert_eq!(schedules(&served), "by-api of-mail of-other old");
    assert!(succeed(&served, &shop, &["deploy"]).stdout.contains("remove schedule acme.old"));
    assert_eq!(schedules(&served), "by-api new of-mail of-other");

    succeed(&served, &shop, &["rollback"]);
    assert_eq!(schedules(&served), "by-api of-mail of-other old");
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__schedules WHERE paused_at IS NOT NULL"), 1);

    shop.configure("");
    other.configure(&schedule("of-mail", "mail"));
    succeed(&served, &shop, &["deploy"]);
    succeed(&served, &other, &["deploy"]);
    assert_eq!(schedules(&served), "by-api of-mail");
}

#[test]
fn a_rollback_returns_a_schedule_that_was_made_at_run_time_to_its_maker() {
    let served = start("");
    let shop = project("bill", "");
    succeed(&served, &shop, &["deploy"]);
    served.acme("PUT", "/v1/schedules/acme.taken", &json!({ "type": "acme.bill", "every": "7d" }));
    shop.configure(&schedule("taken", "bill"));
    succeed(&served, &shop, &["deploy"]);
    succeed(&served, &shop, &["rollback"]);

    shop.configure("");
    succeed(&served, &shop, &["deploy"]);
    assert_eq!(schedules(&served), "taken");
}

#[test]
fn a_deploy_names_the_settings_that_it_does_not_send() {
    let served = start("");
    let settings = "[retention]\ncompleted = '90d'\n[worker]\nconcurrency = 3\n[jobs.'acme.*']\nmax_pending = 5\n\
                    [jobs.'zeta.*']\n[jobs.'acme.outside']\nhandler = 'external'\nmemory = '1GiB'\n";
    let notes = succeed(&served, &project("bill", settings), &["deploy"]).stderr;
    for key in ["retention.completed", "worker.concurrency", "jobs.acme.*.max_pending", "jobs.zeta.*", "outside.memory"]
    {
        assert!(notes.contains(key), "{key}: {notes}");
    }
}

#[test]
fn a_setting_that_could_not_take_effect_is_refused_with_a_remedy() {
    let served = start("enqueue = ['acme.*']");
    for (setting, expected) in [
        ("enqueue = ['acme.invoise']", "`acme.invoise`, which has no handler"),
        ("priority = 5", "give each job its priority when you enqueue it"),
    ] {
        let refused = served.remote(&project("bill", &format!("[jobs.'acme.bill']\n{setting}\n")), &["deploy"]);
        assert!(refused.code != 0 && refused.stderr.contains(expected), "{refused:?}");
    }
    succeed(&served, &project("bill", "[jobs.'acme.bill']\nenqueue = ['acme.bill', 'acme.later.*']\n"), &["deploy"]);
}
