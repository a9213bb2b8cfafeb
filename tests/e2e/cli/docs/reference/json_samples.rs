//! Runs the commands that print JSON.

use std::fs;

use serde_json::{Value, json};

use crate::cli::json::{first, one};
use crate::cli::{fixture, import, plugin_build};
use crate::deployments::support::start;
use crate::project::TestProject;

/// The command lines that print an object, without the leading `jobq`.
type Usages = &'static [&'static str];

/// Output that a schema of the OpenAPI document describes.
pub(super) struct Shared {
    pub(super) usages: Usages,
    pub(super) schema: &'static str,
    pub(super) output: Value,
}

/// Output that only the command line has.
pub(super) struct Example {
    pub(super) usages: Usages,
    /// Explains what the example doesn't show.
    pub(super) note: &'static str,
    pub(super) output: Value,
}

fn example(usages: Usages, output: Value, note: &'static str) -> Example {
    Example { usages, note, output }
}

pub(super) fn shared() -> Vec<Shared> {
    let (project, jobs) = fixture::project();
    project.execute("INSERT INTO jobs__schedules (name, type, cron) VALUES ('nightly', 'report', '30 2 * * *')");
    let sample = |usages: Usages, schema, args: &[&str]| Shared { usages, schema, output: first(&project, args) };
    vec![
        sample(&["enqueue", "schedule run"], "EnqueuedJob", &["enqueue", "report"]),
        sample(&["list", "wait", "edit", "enqueue --wait"], "Job", &["list"]),
        sample(&["show"], "JobDetails", &["show", &jobs.dead]),
        sample(&["logs"], "LogLine", &["logs", &jobs.dead]),
        sample(&["why"], "Why", &["why", &jobs.pending]),
        sample(&["dead"], "DeadGroups", &["dead"]),
        sample(&["status"], "Status", &["status"]),
        sample(&["signal"], "SentSignal", &["signal", &jobs.pending, "go"]),
        sample(&["retry ID", "cancel ID", "delete ID"], "ChangedJob", &["retry", &jobs.dead]),
        sample(&["retry FILTER"], "RetriedJobs", &["retry", "--status", "cancelled"]),
        sample(&["cancel FILTER"], "CancelledJobs", &["cancel", "--all"]),
        sample(&["delete FILTER"], "DeletedJobs", &["delete", "--status", "cancelled", "--type", "report"]),
        sample(
            &["retry --dry-run", "cancel --dry-run", "delete --dry-run", "cleanup --dry-run"],
            "DryRun",
            &["delete", "--all", "--dry-run"],
        ),
        sample(&["pause", "resume"], "Pause", &["pause", "report"]),
        sample(
            &["schedule list", "schedule set", "schedule pause", "schedule resume"],
            "Schedule",
            &["schedule", "list"],
        ),
        sample(&["plugin list"], "Plugin", &["plugin", "list"]),
    ]
}

pub(super) fn examples() -> Vec<Example> {
    let mut examples: Vec<Example> =
        [setup(), reload(), database(), plugins(), runs(), deployments()].into_iter().flatten().collect();
    examples.sort_by_key(|example| example.usages[0]);
    examples
}

fn setup() -> Vec<Example> {
    let project = TestProject::new(
        "[jobs.follow]\nenqueue = ['next']\n[jobs.report]\n[schedules.nightly]\ntype = 'follow'\ncron = '30 2 * * *'\n",
    );
    project.plugin("follow", "follow");
    let demo = project.jobq(&["demo", "-o", "ndjson"]);
    let dir = demo.stderr.split_whitespace().find(|word| word.contains("jobq-demo")).unwrap();
    fs::remove_dir_all(dir).unwrap();
    let check = "`ungranted` lists imports that a type isn't granted but probably doesn't need. \
        A problem's `file`, `line` and `column` can be `null`.";
    vec![
        example(&["check"], one(&project, &["check"]), check),
        example(&["demo"], serde_json::from_str(demo.stdout.lines().next().unwrap()).unwrap(), ""),
        example(&["init", "plugin new"], one(&project, &["init", "queue"]), ""),
        example(&["token new"], one(&project, &["token", "new", "shop", "--role", "work", "--type", "report"]), ""),
    ]
}

fn reload() -> Vec<Example> {
    let project = TestProject::new("");
    let daemon = project.daemon_without_auto_reload();
    project.configure("[worker]\nlease = '1m'\n");
    let mut reloaded = jobq_harness::eventually("the daemon", || {
        let results: Value = serde_json::from_str(&project.jobq(&["reload", "-o", "json"]).stdout).ok()?;
        results.get(0).cloned()
    });
    daemon.stop();
    reloaded["file"] = json!("/etc/jobq/jobq.toml");
    reloaded["worker"] = json!("web-1-4711-5f3a9c2e");
    let note = "One object for each daemon. `problems` is a list of [SettingsProblem](http.md#settingsproblem). \
                `handlers` lists the files that have gone into service or aren't in service, each with its `type`, \
                `file` and `state`, the `digest` that serves the type, and the `reason` for a failure.";
    vec![example(&["reload"], reloaded, note)]
}

fn database() -> Vec<Example> {
    let project = TestProject::new("");
    project.plugin("report", "echo").enqueue("report", "1", &["--in", "1h"]);
    let application = TestProject::new("");
    application.execute(import::TABLE);
    // The only sample that isn't real output, because it would need a PostgreSQL server.
    let moved = json!({ "jobs": 1200, "from": "jobq.db", "to": "postgres://jobq@db.example.com/app" });
    let types = "See [TypeRow](http.md#typerow) and [Daemon](http.md#daemon).";
    vec![
        example(&["status --types"], one(&project, &["status", "--types"]), types),
        example(
            &["status --limits"],
            one(&project, &["status", "--limits"]),
            "See [LimitReport](http.md#limitreport).",
        ),
        example(&["backup"], one(&project, &["backup", "backup.db"]), ""),
        example(&["cleanup"], one(&project, &["cleanup"]), ""),
        example(&["import"], one(&application, &["import"]), ""),
        example(&["move"], moved, ""),
    ]
}

fn plugins() -> Vec<Example> {
    let project = TestProject::new("[jobs.follow]\nenqueue = ['next']\n");
    project.plugin("follow", "follow");
    let mut inspected = one(&project, &["plugin", "inspect", "plugins/follow.wasm"]);
    inspected["imports"].as_array_mut().unwrap().retain(|import| import["access"]["is"] == "granted");
    let inspect = "`form` is `component` or `core module`, and `kind` is `handler`, `http handler` or `program`. \
        `access.is` is `granted`, `missing`, `denied` (no setting can grant it) or `free`, which has no `by`.";
    let built = serde_json::from_str(&plugin_build::build(&plugin_build::project()).stdout).unwrap();
    let build = "`changed` is false if the file was up to date.";
    let add = "`settings` is the text appended to `jobq.toml`, or `null` if the type already had a section.";
    vec![
        example(&["plugin inspect"], inspected, inspect),
        example(&["plugin build"], built, build),
        example(&["plugin add"], one(&project, &["plugin", "add", "flaky"]), add),
    ]
}

fn deployments() -> Vec<Example> {
    let served = start("");
    let project = TestProject::new("");
    project.plugin("acme.report", "echo");
    let run = |args: &[&str]| {
        let output = served.remote(&project, &[args, &["-o", "ndjson"]].concat());
        serde_json::from_str::<Value>(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
    };
    let deploy = "This is a [Released](http.md#released). `action` is `add`, `change`, `keep` or `remove`.";
    let releases = "This is a [Release](http.md#release).";
    let list =
        "With a TYPE, and from `deployment restore`, it has the fields of [DeployedVersion](http.md#deployedversion).";
    let deployed = run(&["deploy"]);
    run(&["schedule", "set", "acme.nightly", "acme.report", "--cron", "0 3 * * *"]);
    vec![
        example(&["deploy", "rollback"], deployed, deploy),
        example(&["releases"], run(&["releases"]), releases),
        example(&["deployment list", "deployment restore"], run(&["deployment", "list"]), list),
        example(&["deployment delete"], run(&["deployment", "delete", "acme.report"]), ""),
        example(&["schedule delete"], run(&["schedule", "delete", "acme.nightly"]), ""),
    ]
}

fn runs() -> Vec<Example> {
    let project = TestProject::new("[jobs.follow]\nenqueue = ['next']\n");
    project.plugin("follow", "follow").plugin("report", "context");
    // One guest logs and reports progress, and the other enqueues a job.
    let mut run = one(&project, &["plugin", "run", "plugins/report.wasm", "1"]);
    run["progress"]["message"] = json!("30 of 30 pages");
    let follow_up = r#"{"jobs": [{"type": "next", "payload": "{}"}]}"#;
    run["follow_ups"] = one(&project, &["plugin", "run", "plugins/follow.wasm", follow_up])["follow_ups"].take();
    fs::write(project.path("cases.ndjson"), r#"{"name": "no jobs", "payload": {"jobs": []}, "expect": []}"#).unwrap();
    let mut case = first(&project, &["plugin", "run", "plugins/follow.wasm", "@cases.ndjson"]);
    case["run"] = json!({});
    vec![
        example(&["plugin run"], run, "`after_ms` is the delay that the handler requested."),
        example(
            &["plugin run FILE @cases.ndjson"],
            case,
            "`run` is the object above. `difference` explains a failure.",
        ),
    ]
}
