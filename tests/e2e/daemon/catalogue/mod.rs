//! Every setting of a job type, from every source, either takes effect or is refused.
//!
//! [`rows`] has one row for each setting. An attempt takes all of its options from the catalogue, so most rows look
//! there, and other tests show what each option does to a job. The queue enforces the limits that apply across daemons,
//! so those rows look at what a running daemon has stored.

mod rows;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jobq_config::{Environment, Settings};
use jobq_harness::eventually;
use jobq_hosting::with_deployments;
use jobq_queue::{OpenMode, Store};
use jobq_sandbox::plugins::PluginTypes;
use jobq_worker::{JobTypes, Owner};
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use self::rows::{GENEROUS_CEILING, Observed, PLAIN, Row, Source, rows};
use crate::deployments::support::{KEY, serve};
use crate::project::TestProject;
use crate::server::client::{Served, token};

#[test]
fn every_setting_has_a_row() {
    let rows = rows();
    for key in jobq_config::keys() {
        let tables = ["defaults.", "jobs.NAME.", "plans.NAME."];
        let Some(path) = tables.iter().find_map(|table| key.strip_prefix(table)) else { continue };
        let (outer, inner) = path.split_once('.').unwrap_or((path, ""));
        let row = rows.iter().find(|row| row.key == outer).unwrap_or_else(|| panic!("`{outer}` has no row"));
        // The keys under `retry` repeat for each outcome.
        assert!(outer == "retry" || row.value.contains(inner), "the row of `{outer}` doesn't set `{inner}`");
    }
}

#[gate_test]
fn a_setting_takes_effect_or_is_refused() {
    let rows = rows();
    let cells: Vec<Cell<'_>> = rows.iter().flat_map(|row| Source::ALL.map(|source| Cell { row, source })).collect();
    let (accepted, refused): (Vec<Cell<'_>>, Vec<Cell<'_>>) = cells.into_iter().partition(Cell::is_accepted);
    let served = start(&accepted, &refused);
    let queue = Observer::of(&served.project);

    for cell in &refused {
        let error = cell.refusal(&served);
        assert!(error.contains(cell.row.key), "{cell} must be refused by name: {error}");
    }

    for cell in &accepted {
        cell.deploy_and_enqueue(&served);
    }
    for cell in &accepted {
        let job_type = cell.job_type();
        let settings =
            if cell.source == Source::Defaults { &parse(&cell.settings()).unwrap() } else { &queue.settings };
        let is_in_effect = || (cell.row.is_in_effect)(&queue.observe(settings, &job_type));
        if cell.row.is_files_only && cell.source == Source::DeploymentUnderPattern {
            assert!(!is_in_effect(), "{cell} must not be inherited");
        } else {
            eventually(&format!("{cell} to take effect"), || is_in_effect().then_some(()));
        }
    }

    let plain = queue.observe(&queue.settings, "plain");
    for row in &rows {
        assert!(!(row.is_in_effect)(&plain), "the row of `{}` passes without its setting", row.key);
    }
}

/// One setting from one source. Each has a job type of its own, so that one daemon can serve them all.
#[derive(Clone, Copy)]
struct Cell<'r> {
    row: &'r Row,
    source: Source,
}

impl Cell<'_> {
    fn is_accepted(&self) -> bool {
        self.row.sources.contains(&self.source)
    }

    /// Returns the prefix of the cell's type, which also names its pattern, plan and tenant.
    fn prefix(&self) -> String {
        format!("{}-{}", self.row.key.replace('_', "-"), self.source as u8)
    }

    fn job_type(&self) -> String {
        format!("{}.a", self.prefix())
    }

    /// Returns the setting as TOML. Where it is accepted, those that it needs come with it.
    fn lines(&self) -> String {
        let needs = if self.is_accepted() { self.row.needs } else { "" };
        format!("{} = {}\n{needs}\n", self.row.key, self.row.value)
    }

    /// Returns the cell's part of `jobq.toml`.
    fn settings(&self) -> String {
        let prefix = self.prefix();
        let lines = self.lines();
        match self.source {
            Source::Defaults => format!("[defaults]\n{lines}"),
            Source::Table => format!("[jobs.'{prefix}.a']\n{lines}"),
            Source::FileUnderPattern | Source::DeploymentUnderPattern => format!("[jobs.'{prefix}.*']\n{lines}"),
            Source::Plan if self.row.key == "wasm" => format!("[plans.{prefix}]\n{lines}"),
            Source::Plan => format!("[plans.{prefix}]\nwasm = true\n{lines}"),
            Source::Deployment => format!("[jobs.'{prefix}.*']\n{GENEROUS_CEILING}\n"),
        }
    }

    fn deployment(&self) -> Value {
        let lines = if self.source == Source::Deployment { self.lines() } else { String::new() };
        let settings: toml::Table = toml::from_str(&lines).unwrap();
        let code = wat::parse_str(self.row.code).unwrap();
        json!({ "language": "wasm", "source_base64": STANDARD.encode(code), "settings": settings })
    }

    /// Returns the error for a setting that its source doesn't accept.
    fn refusal(&self, served: &Served) -> String {
        if self.source != Source::Deployment {
            return parse(&self.settings()).err().unwrap_or_else(|| panic!("{self} is accepted"));
        }
        let path = format!("/v1/types/{}", self.job_type());
        let response = served.send_as("root", "PUT", &path, &self.deployment().to_string());
        assert!(response.status >= 400, "{self} is accepted");
        response.json()["detail"].to_string()
    }

    fn deploy_and_enqueue(&self, served: &Served) {
        let send = |method: &str, path: &str, body: Value| {
            let response = served.send_as("root", method, path, &body.to_string());
            assert_eq!(response.status, 201, "{self}: {response:?}");
        };
        if self.source == Source::Plan {
            send("PUT", &format!("/v1/tenants/{}", self.prefix()), json!({ "plan": self.prefix() }));
        }
        if self.source.is_deployed() {
            send("PUT", &format!("/v1/types/{}", self.job_type()), self.deployment());
        }
        send("POST", "/v1/jobs", json!({ "type": self.job_type() }));
    }
}

impl std::fmt::Display for Cell<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "`{}` from {:?}", self.row.key, self.source)
    }
}

fn parse(text: &str) -> Result<Settings, String> {
    let parsed = jobq_config::check(text, "jobq.toml", Path::new(""), &Environment::default());
    parsed.map_err(|error| error.problems().iter().map(|problem| problem.summary()).collect())
}

/// Starts a daemon with the settings and the files of the `accepted` cells, and the patterns of the `refused`
/// deployments. `[defaults]` would apply to all other cells, so it is left out.
fn start(accepted: &[Cell<'_>], refused: &[Cell<'_>]) -> Served {
    let mut settings = token("root", "'deploy', 'enqueue', 'read', 'operate'");
    settings += "[grants.shared]\nenv = { SHARED = '1' }\n";
    let in_file = accepted.iter().filter(|cell| cell.source != Source::Defaults);
    for cell in in_file.chain(refused.iter().filter(|cell| cell.source == Source::Deployment)) {
        settings += &cell.settings();
    }

    let project = TestProject::new(&settings);
    fs::create_dir(project.path("data")).unwrap();
    fs::create_dir(project.path("out")).unwrap();
    fs::write(project.path("secret"), "a secret value").unwrap();
    for name in ["plain", "other"] {
        project.plugin_bytes(name, &wat::parse_str(PLAIN).unwrap());
    }
    for cell in accepted.iter().filter(|cell| !cell.source.is_deployed()) {
        project.plugin_bytes(&cell.job_type(), &wat::parse_str(cell.row.code).unwrap());
    }
    serve(project, KEY)
}

/// Reads a daemon's settings and its queue.
struct Observer<'p> {
    project: &'p TestProject,
    settings: Settings,
    store: std::sync::Arc<dyn Store>,
    files: PluginTypes,
    runtime: Runtime,
}

impl<'p> Observer<'p> {
    fn of(project: &'p TestProject) -> Self {
        let text = fs::read_to_string(project.path("jobq.toml")).unwrap();
        let settings = jobq_config::check(&text, "jobq.toml", &project.path(""), &Environment::default()).unwrap();
        let settings = settings.with_secrets().unwrap();
        let store = jobq_queue::open(settings.store_options(None), OpenMode::ReadOnly).unwrap();
        let files = PluginTypes::read(&settings.plugins);
        Self { project, settings, store, files, runtime: Runtime::new().unwrap() }
    }

    fn observe(&self, settings: &Settings, job_type: &str) -> Observed {
        let job_types = self.catalogue(settings, job_type);
        let resolved = job_types.resolve(job_type);
        let ceiling = resolved.ceiling().map(|(_, ceiling)| ceiling.clone());

        let states = self.runtime.block_on(self.store.types()).unwrap();
        let mut limits = states.by_type.get(job_type).map(|state| state.limits).unwrap_or_default();
        if let Owner::Tenant(_, plan) = &resolved.owner {
            // Each claim brings these along, because they cover all of the tenant's types.
            limits.total = plan.options.queue_limits.total;
        }

        let completed = format!("SELECT count(*) FROM jobs WHERE type = '{job_type}' AND status = 'completed'");
        Observed {
            options: (**resolved.options).clone(),
            ceiling,
            file: self.files.serving(job_type).ok().cloned(),
            limits,
            has_completed: self.project.count(&completed) > 0,
        }
    }

    fn catalogue(&self, settings: &Settings, job_type: &str) -> JobTypes {
        self.runtime.block_on(async {
            settings.worker.job_types.tenants.refresh(&*self.store).await.unwrap();
            with_deployments(&*self.store, BTreeSet::from([job_type]), settings).await.unwrap()
        })
    }
}
