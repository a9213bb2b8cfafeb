//! A command does the same whether it opens the database or calls a daemon at a URL.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::sync::LazyLock;
use std::thread;

use regex::Regex;

use super::fixture::{self, FixtureJobs};
use crate::deployments::support::wasm;
use crate::project::{CommandOutput, TestProject};
use crate::server::client::{Served, token};

/// The daemons run no jobs, so only the commands change the queue.
const SETTINGS: &str = "[worker]\ntypes = ['idle']\n\
                        [jobs.send_email]\nmax_attempts = 5\nrate = '10/1s'\n[jobs.report]\ntimeout = '10m'\n[jobs.'acme.*']\n\
                        [schedules.weekly]\ntype = 'report'\ncron = '0 3 1 1 *'\n";

/// These change nothing. A word in capitals stands for the id of the job that has this status at first.
const READS: &[&str] = &[
    "status",
    "status --types",
    "status --limits",
    "top",
    "list",
    "list --status dead --type send_email",
    "list --status suspended",
    "list --status pending --by ended",
    "list --tag customer=42 --limit 1",
    "list --type send_emial",
    "list --type send_email,report",
    "dead",
    "show DEAD",
    "show RUNNING",
    "show 00000000",
    "why FAILED",
    "why PENDING",
    "logs DEAD",
    "logs DEAD --follow",
    "logs PENDING",
    "wait COMPLETED",
    "wait DEAD CANCELLED",
    "wait PENDING --timeout 1ms",
    "schedule list",
    "plugin list",
    "deployment list",
    "deployment list acme.a",
    "deployment list acme.missing",
    "releases",
    "rollback --dry-run",
    "retry --type send_email --dry-run",
    "reload",
];

const WRITES: &[&str] = &[
    "enqueue send_email {} --key a",
    "enqueue send_email {} --key a",
    "enqueue send_email {",
    "enqueue send_emial",
    "enqueue report --after PENDING --in 150m",
    "edit PENDING --priority 3",
    "edit COMPLETED --priority 3",
    "signal PENDING go 1",
    "signal DEAD go",
    "retry DEAD",
    "retry COMPLETED",
    "cancel FAILED COMPLETED",
    "retry --status cancelled --type send_email",
    "cancel --type report",
    "delete CANCELLED",
    "delete --status completed",
    "pause send_email --reason outage",
    "pause send_emial",
    "resume send_email",
    "resume send_email",
    "schedule set acme.sync acme.a --cron @yearly",
    "schedule pause acme.sync",
    "schedule resume acme.sync",
    "schedule run weekly",
    "schedule delete weekly",
    "schedule delete acme.sync",
    "deployment restore acme.a 1",
    "deployment restore acme.a 9",
    "rollback",
    "rollback 1",
    "deployment delete acme.a",
];

/// These need the database, need a URL, or use no queue. `plugin run` has a test of its own.
const NOT_BOTH_WAYS: &str = "backup, cleanup, import, migrate, move, deploy, health, run, dev, demo, init, check, schema, man, \
                             completions, token new, engine build, bench throughput, plugin add, plugin new, plugin build, \
                             plugin inspect, plugin run";

/// What differs between two runs of one command.
static VARYING: LazyLock<Regex> = LazyLock::new(|| {
    let ids = r"\b[0-9a-f]{8}-[0-9a-f-]{27}\b|\b[0-9a-f]{8}\b";
    let times = r"\d{4}-\d\d-\d\d[T ][\d:.]+Z?|\d\d:\d\d:\d\d|\b[\d.]+m?s\b( ago)?|\bnow\b";
    let measured = r#"_(ms|bytes)": ?\d+|[\d.]+ [KM]iB|\.tmp\w+"#;
    let authors = r#""(paused_by|by|deployed_by|released_by)": ?"[^"]*"|\bby .*"#;
    // This is null from a change of its schedule until a daemon has seen that change.
    let planned = r#""next_at": ?(null|"[^"]*")"#;
    Regex::new(&[ids, times, measured, authors, planned].join("|")).unwrap()
});

/// A daemon, and an empty directory from which to reach it.
struct Queue {
    served: Served,
    laptop: TestProject,
    jobs: FixtureJobs,
}

impl Queue {
    fn start() -> Self {
        let (project, jobs) = fixture::project();
        project.configure(&format!("{SETTINGS}{}", token("root", "'read', 'enqueue', 'operate', 'signal', 'deploy'")));
        // A daemon would rescue the job of another daemon that isn't there.
        project.execute(&format!(
            "UPDATE jobs SET worker = 'web~1', started_at = {} WHERE status = 'running'",
            fixture::now()
        ));
        let served = Served::start(project);
        for guest in ["version_one", "version_two"] {
            let response = served.send_as("root", "PUT", "/v1/types/acme.a", &wasm(guest).to_string());
            assert!(response.status < 300, "{response:?}");
        }
        assert_eq!(served.project.reload().code, 0);
        Self { served, laptop: TestProject::at(None, ""), jobs }
    }

    fn arguments<'a>(&'a self, line: &'a str) -> Vec<&'a str> {
        let FixtureJobs { pending, running, completed, failed, dead, cancelled } = &self.jobs;
        let id_or_word = |word| match word {
            "PENDING" => pending.as_str(),
            "RUNNING" => running,
            "COMPLETED" => completed,
            "FAILED" => failed,
            "DEAD" => dead,
            "CANCELLED" => cancelled,
            word => word,
        };
        line.split(' ').map(id_or_word).collect()
    }

    fn locally(&self, line: &str) -> String {
        comparable(&self.served.project.jobq(&self.arguments(line)))
    }

    fn remotely(&self, line: &str) -> String {
        let url = format!("--url={}", self.served.url());
        let mut command = self.laptop.command(&self.arguments(line));
        let output = command.arg(url).env("JOBQ_TOKEN", "root").output().unwrap().into();
        assert!(!self.laptop.path("jobq.db").exists(), "{line}");
        comparable(&output)
    }
}

fn comparable(CommandOutput { code, stdout, stderr }: &CommandOutput) -> String {
    assert!(!stderr.contains("--help"), "the command line is invalid: {stderr}");
    let text = format!("exit code {code}\n{stdout}-- stderr --\n{stderr}");
    let words = |line: &str| VARYING.replace_all(line, "_").split_whitespace().collect::<Vec<_>>().join(" ");
    text.lines().map(words).collect::<Vec<_>>().join("\n")
}

fn assert_same(outputs: impl Iterator<Item = (String, String, String)>) {
    let different = outputs.filter(|(_, local, remote)| local != remote);
    let reports: Vec<_> =
        different.map(|(line, local, remote)| format!("$ {line}\n{local}\n== at a URL ==\n{remote}")).collect();
    assert!(reports.is_empty(), "{}", reports.join("\n\n"));
}

#[gate_test]
fn reading_gives_the_same_output() {
    let queue = Queue::start();
    let lines = READS.iter().flat_map(|line| [(*line).to_owned(), format!("{line} -o json")]);
    assert_same(lines.map(|line| (line.clone(), queue.locally(&line), queue.remotely(&line))));
}

#[gate_test]
fn changes_give_the_same_output_and_the_same_queue() {
    for format in ["table", "json"] {
        let first = Queue::start();
        let second = Queue::start();
        let checks = ["list -o json", "schedule list -o json", "releases -o json"].map(str::to_owned);
        let lines = WRITES.iter().map(|line| format!("{line} -o {format}")).chain(checks);
        assert_same(lines.map(|line| (line.clone(), first.locally(&line), second.remotely(&line))));
    }
}

#[test]
fn every_command_is_compared_or_exempt() {
    let mut missing = BTreeSet::new();
    for command in jobq::cli::command().get_subcommands() {
        let name = command.get_name();
        missing.extend(command.get_subcommands().map(|inner| format!("{name} {}", inner.get_name())));
        if !command.has_subcommands() {
            missing.insert(name.to_owned());
        }
    }
    for line in READS.iter().chain(WRITES).copied().chain(NOT_BOTH_WAYS.split(", ")) {
        missing.retain(|command| !format!("{line} ").starts_with(&format!("{command} ")));
    }
    assert_eq!(missing, BTreeSet::new());
}

#[gate_test]
fn a_remote_job_runs_again_with_the_deployed_code() {
    let queue = Queue::start();
    let id = queue.served.project.enqueue("acme.a", "{}", &[]);
    for output in [queue.locally(&format!("plugin run --job {id}")), queue.remotely(&format!("plugin run --job {id}"))]
    {
        assert!(output.starts_with("exit code 0\nversion two"), "{output}");
    }
}

#[test]
fn the_empty_page_of_another_server_is_no_success() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("--url=http://{}", listener.local_addr().unwrap());
    let server = thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        BufReader::new(&stream).lines().map(Result::unwrap).find(String::is_empty);
        stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n").unwrap();
    });
    TestProject::new("").assert_exit(&["schedule", "delete", "nightly", &url], 1, "something else responded with 200");
    server.join().unwrap();
}

#[gate_test]
fn a_url_is_never_replaced_by_the_local_queue() {
    let (project, _) = fixture::project();
    let before = fs::read(project.path("jobq.db")).unwrap();
    let run = |args: &[&str]| {
        CommandOutput::from(project.command(args).env("JOBQ_URL", "http://127.0.0.1:1").output().unwrap())
    };
    for line in ["pause report", "enqueue report", "list", "reload", "rollback", "deploy"] {
        let output = run(&line.split(' ').collect::<Vec<_>>());
        assert!(output.code == 1 && output.stderr.contains("127.0.0.1:1"), "{line}: {output:?}");
    }
    for line in ["backup copy.db", "cleanup", "import", "migrate", "move --to postgres://localhost/a"] {
        let output = run(&line.split(' ').collect::<Vec<_>>());
        assert!(output.code == 2 && output.stderr.contains("`--url=`"), "{line}: {output:?}");
    }
    for command in ["run", "dev", "demo", "bench throughput", "check"] {
        let args: Vec<_> = command.split(' ').chain(["--url=http://127.0.0.1:1"]).collect();
        project.assert_exit(&args, 2, "doesn't take `--url`");
    }
    assert!(fs::read(project.path("jobq.db")).unwrap() == before);
    assert_eq!(run(&["backup", "copy.db", "--url="]).code, 0);
    project.assert_exit(&["deploy"], 2, "needs the URL of a daemon");
}
