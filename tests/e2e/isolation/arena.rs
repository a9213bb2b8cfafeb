//! A daemon that runs hostile guests beside a healthy job type, and the checks that it is unharmed.

use std::fs;
use std::os::unix::fs::symlink;
use std::os::unix::net::UnixListener;
use std::process::Command;
use std::time::{Duration, Instant};

use jobq_harness::{TIMEOUT, eventually, needs_linux};
use serde_json::{Value, json};

use crate::project::TestProject;
use crate::server::client::Served;

const SETTINGS: &str = r#"
[queue]
durability = "normal"
[worker]
concurrency = 8
shutdown_grace = "0s"
[defaults]
timeout = "1h"
memory = "16MiB"
max_write = "1MiB"
max_attempts = 1
[jobs.hostile]
dirs = [{ host = "data", guest = "/data", write = true }]
enqueue = ["unserved"]
"#;

pub(super) struct Arena {
    pub(super) served: Served,
    baseline: Usage,
}

#[derive(Clone, Copy, Debug)]
struct Usage {
    heap_mib: usize,
    peak_mib: usize,
    threads: usize,
    descriptors: usize,
}

impl Usage {
    fn of(served: &Served) -> Self {
        let process = format!("/proc/{}", served.daemon.pid());
        let status = fs::read_to_string(format!("{process}/status")).unwrap();
        let field = |name: &str| -> usize {
            let line = status.lines().find_map(|line| line.strip_prefix(name));
            let line = line.unwrap_or_else(|| panic!("the daemon died:\n{}", served.daemon.log()));
            line.trim_end_matches("kB").trim().parse().unwrap()
        };
        let descriptors = fs::read_dir(format!("{process}/fd")).unwrap().count();
        Self {
            heap_mib: field("RssAnon:") >> 10,
            peak_mib: field("VmHWM:") >> 10,
            threads: field("Threads:"),
            descriptors,
        }
    }
}

impl Arena {
    /// Starts a daemon with two runtime threads. `settings` are appended to the table `[jobs.hostile]`.
    pub(super) fn start(settings: &str) -> Self {
        needs_linux("/proc");
        let project = TestProject::new(&format!("{SETTINGS}{settings}"));
        project.plugin("healthy", "noop");
        fs::create_dir(project.path("data")).unwrap();
        fs::write(project.path("data/file"), [b'x'; 100_000]).unwrap();
        let key: String = (0..20).map(|line| format!("aaaaaaaa/{line}\n")).collect();
        fs::write(project.path("key"), key).unwrap();
        assert!(Command::new("mkfifo").arg(project.path("data/fifo")).status().unwrap().success());
        UnixListener::bind(project.path("data/sock")).unwrap();
        symlink("fifo", project.path("data/link")).unwrap();
        let daemon = project.daemon_with(&[
            ("JOBQ_SERVER__LISTEN", "127.0.0.1:0"),
            // Logs the end of an attempt whose lease was lost.
            ("JOBQ_LOG", "info,jobq_worker::attempt::record=debug"),
            ("JOBQ_PLUGINS__CACHE_DIR", "cache"),
            ("TOKIO_WORKER_THREADS", "2"),
        ]);
        let served = Served::by(project, daemon);
        let mut arena = Self { baseline: Usage::of(&served), served };
        arena.assert_healthy();
        arena.baseline = Usage::of(&arena.served);
        arena
    }

    pub(super) fn added_threads(&self) -> usize {
        Usage::of(&self.served).threads.saturating_sub(self.baseline.threads)
    }

    pub(super) fn peak_mib(&self) -> usize {
        Usage::of(&self.served).peak_mib
    }

    pub(super) fn heap_mib(&self) -> usize {
        Usage::of(&self.served).heap_mib
    }

    pub(super) fn cache_mib(&self) -> usize {
        let files = fs::read_dir(self.project().path("cache")).unwrap().flatten();
        let bytes: u64 = files.filter_map(|file| file.metadata().ok()).map(|meta| meta.len()).sum();
        (bytes >> 20) as usize
    }

    pub(super) fn project(&self) -> &TestProject {
        &self.served.project
    }

    /// Installs the plugin of the type `hostile`, and waits until it serves.
    pub(super) fn install(&self, wasm: &[u8]) {
        let earlier = self.loads("hostile").len();
        self.project().plugin_bytes("hostile", wasm);
        if let Err(line) = self.await_load("hostile", earlier) {
            panic!("{line}\nEvery linked import must be listed in host/sandbox/src/imports/bounds.txt.");
        }
    }

    /// Waits for the result of the plugin load with this `index`.
    pub(super) fn await_load(&self, name: &str, index: usize) -> Result<(), String> {
        eventually(&format!("{name} to load"), || self.loads(name).get(index).cloned())
    }

    fn loads(&self, name: &str) -> Vec<Result<(), String>> {
        let log = self.served.daemon.log();
        let plugin = format!("plugin `{name}.wasm` ");
        let events = log.split(&plugin).skip(1).filter_map(|rest| rest.lines().next());
        let result = |event: &str| match event {
            _ if event.starts_with("serves") => Some(Ok(())),
            _ => event.starts_with("does not load").then(|| Err(event.to_owned())),
        };
        events.filter_map(result).collect()
    }

    /// Inserts jobs, each given as its type and payload.
    pub(super) fn enqueue(&self, jobs: impl IntoIterator<Item = (String, Value)>, timeout: &str) {
        let line =
            |(job_type, payload)| format!("{}\n", json!({ "type": job_type, "payload": payload, "timeout": timeout }));
        let lines: String = jobs.into_iter().map(line).collect();
        let output = self.project().jobq_with_input(&["enqueue", "--bulk", "-"], lines.as_bytes());
        assert_eq!(output.code, 0, "{output:?}");
    }

    /// Asserts that `/livez` responds and that a job of the healthy type completes.
    pub(super) fn assert_healthy(&self) {
        assert_eq!(self.served.send("GET", "/livez", &[], "").status, 200);
        let response = self.served.post("/v1/jobs", r#"{"type": "healthy", "payload": {}, "priority": 1}"#);
        assert!(response.status < 300, "{response:?}");
        let unfinished = "SELECT count(*) FROM jobs WHERE type = 'healthy' AND status <> 'completed'";
        eventually("the healthy job to complete", || (self.project().count(unfinished) == 0).then_some(()));
    }

    /// Keeps checking health until the hostile jobs have finished or are asleep, and removes them.
    ///
    /// Returns `OUTCOME: ERROR` for each, followed by the warnings and denials in its log.
    pub(super) fn outcomes(&self) -> Vec<String> {
        const HOSTILE: &str = "type NOT IN ('healthy', 'unserved')";
        const ASLEEP: &str = "status = 'pending' AND seq IN (SELECT seq FROM jobs__attempts WHERE outcome = 'snoozed')";
        let query = format!("SELECT count(*) FROM jobs WHERE {HOSTILE} AND completed_at IS NULL AND NOT ({ASLEEP})");
        let unfinished = || self.project().count(&query);
        let mut remaining = i64::MAX;
        while remaining > 0 {
            remaining = eventually("a hostile job to finish", || {
                self.assert_healthy();
                Some(unfinished()).filter(|now| *now < remaining)
            });
        }
        let sql = self.project().sql();
        let query = format!(
            "SELECT (SELECT outcome FROM jobs__attempts WHERE seq = jobs.seq), error,
                    (SELECT group_concat(message) FROM jobs__logs WHERE seq = jobs.seq AND level IN ('warn', 'denial'))
             FROM jobs WHERE {HOSTILE} ORDER BY seq"
        );
        let describe = |row: &rusqlite::Row<'_>| {
            let [outcome, error, log] = [0, 1, 2].map(|column| row.get_unwrap::<_, Option<String>>(column));
            Ok(format!(
                "{}: {}\n{}",
                outcome.as_deref().unwrap_or("completed"),
                error.unwrap_or_default(),
                log.unwrap_or_default()
            ))
        };
        let outcomes = sql.prepare(&query).unwrap().query_map([], describe).unwrap().map(Result::unwrap).collect();
        sql.execute("DELETE FROM jobs", []).unwrap();
        let log = self.served.daemon.log();
        assert!(!log.contains("panicked"), "{log}");
        outcomes
    }

    /// Asserts that a few attempts haven't flooded the log, spawned many threads or used far more than their memory.
    pub(super) fn assert_bounded(&self) {
        let before = self.baseline;
        let now = Usage::of(&self.served);
        let log = self.served.daemon.log();
        assert!(now.peak_mib < before.peak_mib + 200 && now.threads < before.threads + 32, "{before:?} to {now:?}");
        assert!(log.len() < 10_000, "{}", &log[..log.floor_char_boundary(10_000)]);
    }

    /// Waits until memory, threads and descriptors are back at their baseline.
    ///
    /// The margins cover what the daemon keeps after first use: CPU threads, database readers and the allocator's
    /// arenas.
    pub(super) fn await_baseline(&self) {
        self.await_baseline_plus(0);
    }

    /// Like [`await_baseline`](Self::await_baseline), but lets the daemon keep `extra_mib` more memory.
    pub(super) fn await_baseline_plus(&self, extra_mib: usize) {
        let before = self.baseline;
        let start = Instant::now();
        loop {
            let now = Usage::of(&self.served);
            if now.heap_mib <= before.heap_mib + 128 + extra_mib
                && now.threads <= before.threads + 6
                && now.descriptors <= before.descriptors + 12
            {
                return println!("from {before:?} to {now:?}");
            }
            assert!(start.elapsed() < TIMEOUT, "from {before:?} to {now:?}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}
