//! A project directory for each test, with settings, plugins and a queue, in which the `jobq` binary is run.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use jobq::plugins::CacheOptions;
use jobq_harness::{Backend, TIMEOUT, eventually, guest, postgres, skip};
use rusqlite::Connection;
use serde_json::Value;
use sha2::{Digest, Sha256};
use tempfile::TempDir;

use crate::server::proxy::Proxy;

/// The path of the binary under test.
pub(crate) const JOBQ: &str = env!("CARGO_BIN_EXE_jobq");

/// A part of the line that a daemon prints when it has started.
pub(crate) const STARTED: &str = "slots, plugins in";

/// The directory that holds what the tests share, in place of the user's own directories.
const SHARED: &str = env!("CARGO_TARGET_TMPDIR");

/// Returns the cache through which all tests share compiled guests.
pub(crate) fn shared_cache() -> CacheOptions {
    let shared = Path::new(SHARED);
    CacheOptions::new(shared.join("compiled"), Some(shared.join("jobq/cache.key")))
}

/// Returns a `[plugins]` table that selects the [`shared_cache`].
pub(crate) fn plugins_table() -> String {
    format!("\n[plugins]\ncache_dir = {:?}\n", shared_cache().dir.display().to_string())
}

/// Returns the SHA-256 of a test guest, in hexadecimal.
pub(crate) fn guest_digest(guest_name: &str) -> String {
    hex::encode(Sha256::digest(fs::read(guest(guest_name)).unwrap()))
}

/// A directory with `jobq.toml` and `plugins/`.
pub(crate) struct TestProject {
    dir: TempDir,
    pub(crate) server: Option<Server>,
}

/// Where the queue is if it is not in a SQLite file.
#[derive(Clone)]
pub(crate) struct Server {
    pub(crate) url: String,
    pub(crate) schema: String,
}

impl Server {
    /// A queue of its own on the server of the test program.
    fn fresh() -> Option<Self> {
        static QUEUES: AtomicU32 = AtomicU32::new(0);
        let url = (Backend::current() == Backend::Postgres).then(postgres::url)?.to_owned();
        let schema = format!("project_{}_{}", std::process::id(), QUEUES.fetch_add(1, Ordering::Relaxed));
        Some(Self { url, schema })
    }

    /// The result of a query that returns one number.
    fn count(&self, query: &str) -> i64 {
        let path = format!("SET search_path TO {}", self.schema);
        let output = postgres::psql().args([&self.url, "-qAt", "-c", &path, "-c", query]).output().unwrap();
        let captured = CommandOutput::from(output);
        captured.stdout.trim_end().parse().unwrap_or_else(|_| panic!("{query}: {captured:?}"))
    }
}

/// What a command printed and how it ended.
#[derive(Debug)]
pub(crate) struct CommandOutput {
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl From<Output> for CommandOutput {
    fn from(output: Output) -> Self {
        Self {
            code: output.status.code().unwrap_or(-1),
            stdout: String::from_utf8(output.stdout).unwrap(),
            stderr: String::from_utf8(output.stderr).unwrap(),
        }
    }
}

impl TestProject {
    /// With these settings, and compiled guests shared with the other tests.
    pub(crate) fn new(settings: &str) -> Self {
        Self::at(Server::fresh(), settings)
    }

    /// The same with the queue on a server, or in a file of the project.
    pub(crate) fn at(server: Option<Server>, settings: &str) -> Self {
        // On macOS, the temporary directory is behind a symbolic link, which jobq resolves in its messages.
        let dir = tempfile::tempdir_in(std::env::temp_dir().canonicalize().unwrap()).unwrap();
        fs::create_dir(dir.path().join("plugins")).unwrap();
        let project = Self { dir, server };
        project.configure(settings);
        project
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Writes the settings anew.
    pub(crate) fn configure(&self, settings: &str) {
        fs::write(self.path("jobq.toml"), settings.to_owned() + &plugins_table()).unwrap();
    }

    /// Installs a guest as `plugins/NAME.wasm`, by rename.
    pub(crate) fn plugin(&self, name: &str, guest_name: &str) -> &Self {
        self.plugin_bytes(name, &fs::read(guest(guest_name)).unwrap())
    }

    pub(crate) fn plugin_bytes(&self, name: &str, bytes: &[u8]) -> &Self {
        let temporary = self.path("plugins/new.tmp");
        let destination = self.path(&format!("plugins/{name}.wasm"));
        fs::write(&temporary, bytes).unwrap();
        fs::rename(temporary, destination).unwrap();
        self
    }

    /// A command that has not been started, in an environment that changes nothing about what it prints.
    pub(crate) fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(JOBQ);
        command.args(args);
        self.prepare(command)
    }

    /// Gives a command the directory and the environment of this project.
    pub(crate) fn prepare(&self, mut command: Command) -> Command {
        command.current_dir(self.dir.path()).env_remove("JOBQ_CONFIG").env_remove("JOBQ_LOG");
        command.env("NO_COLOR", "1").env("TZ", "UTC").env("COLUMNS", "100");
        command.env("XDG_STATE_HOME", SHARED).env("XDG_CACHE_HOME", self.path(".cache"));
        // Many daemons run at the same time. Those that serve HTTP do so at a free port.
        command.env("JOBQ_SERVER__LISTEN", "off");
        if let Some(Server { url, schema }) = &self.server {
            command.env("JOBQ_QUEUE__DATABASE", url).env("JOBQ_QUEUE__SCHEMA", schema);
        }
        command
    }

    /// A command that runs `program` with a private tmpfs at `disk`. Skips the test if mounting isn't allowed.
    pub(crate) fn with_tmpfs(&self, mount_options: &str, program: &str) -> Command {
        fs::create_dir_all(self.path("disk")).unwrap();
        let script = format!(r#"mount -t tmpfs -o {mount_options} tmpfs disk && exec "$@""#);
        let command = |program| {
            let mut command = Command::new("unshare");
            command.args(["--user", "--map-root-user", "--mount", "sh", "-c", &script, "sh", program]);
            self.prepare(command)
        };
        if !command("true").output().is_ok_and(|output| output.status.success()) {
            skip("cannot mount a tmpfs in a user namespace");
        }
        command(program)
    }

    /// Runs a command to its end.
    pub(crate) fn jobq(&self, args: &[&str]) -> CommandOutput {
        self.jobq_with_input(args, b"")
    }

    pub(crate) fn jobq_with_input(&self, args: &[&str], input: &[u8]) -> CommandOutput {
        let mut child =
            self.command(args).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut stdin = child.stdin.take().unwrap();
        let input = input.to_owned();
        let feeder = std::thread::spawn(move || _ = stdin.write_all(&input));
        let output = child.wait_with_output().unwrap();
        feeder.join().unwrap();
        CommandOutput::from(output)
    }

    /// Enqueues a job and returns its id.
    pub(crate) fn enqueue(&self, job_type: &str, payload: &str, more: &[&str]) -> String {
        let captured = self.jobq(&[&["enqueue", job_type, payload][..], more].concat());
        assert_eq!(captured.code, 0, "{captured:?}");
        captured.stdout.trim_end().to_owned()
    }

    /// Enqueues `count` identical jobs with one command.
    pub(crate) fn enqueue_copies(&self, job_type: &str, payload: &str, count: usize) {
        let line = format!("{{\"type\": \"{job_type}\", \"payload\": {payload}}}\n");
        fs::write(self.path("copies.ndjson"), line.repeat(count)).unwrap();
        let output = self.jobq(&["enqueue", "--bulk", "copies.ndjson"]);
        assert_eq!(output.code, 0, "{output:?}");
    }

    /// `show ID -o json`.
    pub(crate) fn show(&self, id: &str) -> Value {
        let captured = self.jobq(&["show", id, "-o", "json"]);
        assert_eq!(captured.code, 0, "{captured:?}");
        serde_json::from_str(&captured.stdout).unwrap()
    }

    /// Waits until a job is `status`, and returns what `show` prints.
    pub(crate) fn await_status(&self, id: &str, status: &str) -> Value {
        // Starting a process is slow, so on SQLite, poll the database and run `show` only when the status matches.
        let has_file = self.server.is_none() && self.path("jobq.db").exists();
        let connection = has_file.then(|| self.sql());
        eventually(&format!("job {id} to be {status}"), || {
            if let Some(connection) = &connection {
                let mut query = connection.prepare_cached("SELECT 1 FROM jobs WHERE id = ?1 AND status = ?2").unwrap();
                if !query.exists([id, status]).unwrap() {
                    return None;
                }
            }
            Some(self.show(id)).filter(|job| job["status"] == status)
        })
    }

    /// Waits until a job is suspended in the wait `name`, and returns what `show` prints.
    pub(crate) fn await_wait(&self, id: &str, name: &str) -> Value {
        let is_suspended = |job: &Value| job["status"] == "pending" && job["wait"]["name"] == name;
        eventually(&format!("job {id} to wait for {name}"), || Some(self.show(id)).filter(is_suspended))
    }

    /// Waits until a job of the guest `steps` has completed, and returns the string that each operation gave.
    pub(crate) fn await_operations(&self, id: &str) -> Vec<String> {
        serde_json::from_str(self.await_status(id, "completed")["result"].as_str().unwrap()).unwrap()
    }

    /// Waits until a job is dead, and returns its error.
    pub(crate) fn await_death(&self, id: &str) -> String {
        self.await_status(id, "dead")["error"].as_str().unwrap().to_owned()
    }

    /// Runs a command, and asserts its exit code and a part of its stderr.
    #[track_caller]
    pub(crate) fn assert_exit(&self, args: &[&str], code: i32, message: &str) {
        let output = self.jobq(args);
        assert!(output.code == code && output.stderr.contains(message), "expected {code}, {message:?}: {output:?}");
    }

    /// A connection to the database, as another program opens it.
    pub(crate) fn sql(&self) -> Connection {
        assert!(self.server.is_none(), "this test looks into the SQLite file");
        let connection = Connection::open(self.path("jobq.db")).unwrap();
        connection.busy_timeout(TIMEOUT).unwrap();
        connection
    }

    /// Runs SQL statements on either database.
    pub(crate) fn execute(&self, sql: &str) {
        let Some(Server { url, schema }) = &self.server else { return self.sql().execute_batch(sql).unwrap() };
        let sql = format!("CREATE SCHEMA IF NOT EXISTS {schema}; SET search_path TO {schema}; {sql}");
        let output = postgres::psql().args([url, "-qc", &sql]).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }

    /// SQL for a point in time, given in milliseconds since 1970.
    pub(crate) fn instant(&self, millis: i64) -> String {
        if self.server.is_some() { format!("to_timestamp({millis} / 1000.0)") } else { millis.to_string() }
    }

    /// SQL for the milliseconds since 1970 of a time.
    pub(crate) fn millis(&self, time: &str) -> String {
        if self.server.is_some() { format!("(extract(epoch FROM {time}) * 1000)::bigint") } else { time.to_owned() }
    }

    /// The result of a query that returns one number.
    pub(crate) fn count(&self, query: &str) -> i64 {
        match &self.server {
            Some(server) => server.count(query),
            None => self.sql().query_row(query, [], |row| row.get(0)).unwrap(),
        }
    }

    /// Waits until a query that returns one number returns `expected`.
    pub(crate) fn await_count(&self, query: &str, expected: i64) {
        eventually(&format!("{query} to be {expected}"), || (self.count(query) == expected).then_some(()));
    }

    /// Starts a daemon and waits until it is running.
    pub(crate) fn daemon(&self) -> Daemon {
        let mut daemon = self.spawn();
        daemon.await_line(STARTED);
        daemon
    }

    /// Starts a daemon that ignores changes to the settings until it is asked to reload them.
    pub(crate) fn daemon_without_auto_reload(&self) -> Daemon {
        self.daemon_with(&[("JOBQ_WORKER__AUTO_RELOAD", "false")])
    }

    /// Starts a daemon with these variables in its environment, and waits until it is running.
    pub(crate) fn daemon_with(&self, variables: &[(&str, &str)]) -> Daemon {
        let mut daemon = self.spawn_with(variables);
        daemon.await_line(STARTED);
        daemon
    }

    /// Starts a daemon.
    pub(crate) fn spawn(&self) -> Daemon {
        self.spawn_with(&[])
    }

    fn spawn_with(&self, variables: &[(&str, &str)]) -> Daemon {
        let mut command = self.command(&["run"]);
        command.envs(variables.iter().copied());
        self.start(command)
    }

    /// Starts a daemon by this command.
    pub(crate) fn start(&self, mut command: Command) -> Daemon {
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
        let mut daemon = Daemon::new(command.spawn().unwrap());
        let stderr = BufReader::new(daemon.child.stderr.take().unwrap());
        std::thread::spawn({
            let lines = daemon.lines.clone();
            move || stderr.lines().map_while(Result::ok).for_each(|line| lines.lock().unwrap().push(line))
        });
        daemon
    }

    /// Starts a daemon whose log goes elsewhere.
    pub(crate) fn spawn_with_stderr(&self, stderr: Stdio, variables: &[(&str, &str)]) -> Daemon {
        let mut command = self.command(&["run"]);
        command.envs(variables.iter().copied()).stdin(Stdio::null()).stdout(Stdio::null()).stderr(stderr);
        Daemon::new(command.spawn().unwrap())
    }

    /// Runs `jobq reload`, once a daemon has announced itself.
    pub(crate) fn reload(&self) -> CommandOutput {
        eventually("a daemon to reload", || Some(self.jobq(&["reload"])).filter(|output| output.code != 3))
    }

    /// Waits until a daemon reports a problem with its settings that contains `text`, and returns the problem.
    pub(crate) fn await_settings_problem(&self, text: &str) -> Value {
        eventually(&format!("a daemon to report {text:?}"), || {
            let status: Value = serde_json::from_str(&self.jobq(&["status", "-o", "json"]).stdout).unwrap();
            let problems = status["daemons"][0]["settings_problems"].as_array()?;
            problems.iter().find(|problem| problem["message"].as_str().unwrap().contains(text)).cloned()
        })
    }

    /// Waits until a daemon reports `job_type` as `state`.
    pub(crate) fn await_plugin(&self, job_type: &str, state: &str) -> Value {
        eventually(&format!("plugin {job_type} to be {state}"), || {
            let captured = self.jobq(&["plugin", "list", "-o", "ndjson"]);
            let rows = captured.stdout.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
            rows.into_iter().find(|row| row["type"] == job_type && row["state"] == state)
        })
    }

    /// Waits until a daemon serves `job_type` with this test guest.
    pub(crate) fn await_version(&self, job_type: &str, guest_name: &str) {
        let wanted = guest_digest(guest_name);
        eventually("the new version", || (self.await_plugin(job_type, "serving")["digest"] == wanted).then_some(()));
    }
}

/// A running daemon; killed when it is dropped.
pub(crate) struct Daemon {
    child: Child,
    lines: Arc<Mutex<Vec<String>>>,
    /// The index of the line after the one that `await_line` last returned.
    next_line: usize,
    /// The proxy through which commands reach it, once one has needed it.
    pub(crate) proxy: OnceLock<Proxy>,
}

impl Daemon {
    fn new(child: Child) -> Self {
        Self { child, lines: Arc::default(), next_line: 0, proxy: OnceLock::new() }
    }

    /// Waits for a line of its log that contains `text`, and that comes after the line that this last returned.
    pub(crate) fn await_line(&mut self, text: &str) -> String {
        let (index, line) = self.await_line_from(self.next_line, text);
        self.next_line = index + 1;
        line
    }

    /// Waits until any line of its log contains `text`. Use it for lines that have no fixed order, such as those of the
    /// start-up.
    pub(crate) fn await_any_line(&mut self, text: &str) -> String {
        self.await_line_from(0, text).1
    }

    fn await_line_from(&mut self, first: usize, text: &str) -> (usize, String) {
        eventually(&format!("the daemon to say {text:?}"), || {
            let lines = self.lines.lock().unwrap();
            if let Some(index) = (first..lines.len()).find(|index| lines[*index].contains(text)) {
                return Some((index, lines[index].clone()));
            }
            let ended = self.child.try_wait().unwrap();
            assert!(ended.is_none(), "the daemon ended ({ended:?}) without saying {text:?}:\n{}", lines.join("\n"));
            None
        })
    }

    pub(crate) fn log(&self) -> String {
        self.lines.lock().unwrap().join("\n")
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    pub(crate) fn signal(&self, name: &str) {
        let status = Command::new("kill").args([&format!("-{name}"), &self.pid().to_string()]).status().unwrap();
        assert!(status.success());
    }

    /// Waits for its end.
    pub(crate) fn await_end(&mut self) -> ExitStatus {
        eventually("the daemon to end", || self.child.try_wait().unwrap())
    }

    /// Asks it to stop and waits until it has.
    pub(crate) fn stop(mut self) {
        self.signal("TERM");
        let status = self.await_end();
        assert!(status.success(), "{status:?}\n{}", self.log());
    }

    /// Asks it to stop, and asserts that it does within `grace` plus one second (I13).
    pub(crate) fn stop_within(&mut self, grace: Duration) {
        self.signal("TERM");
        let asked = Instant::now();
        let status = self.await_end();
        let took = asked.elapsed();
        assert!(status.success() && took <= grace + Duration::from_secs(1), "{status} after {took:?}\n{}", self.log());
    }

    /// Kills it, as a crash would.
    pub(crate) fn kill(mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }
}
