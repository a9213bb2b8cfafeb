//! `[plans.NAME]`: the ceiling of each tenant that has the plan.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use jobq_queue::{JobType, TenantName, TypeLimits, TypePattern};
use jobq_worker::{Ceiling, JobTypeOptions};

use super::secrets::SecretSource;
use super::{ceiling, defaults, grants, jobs, limits};
use crate::kind::boolean;
use crate::problem::{Findings, Problem, shown};
use crate::section::{DeclaredKey, Section, subtable_path};
use crate::setting::Setting;
use crate::source::tree::{Entry, Table};

/// The result of reading all `[plans.NAME]` tables.
#[derive(Debug, Default)]
pub(crate) struct Plans {
    pub(crate) by_name: BTreeMap<String, Ceiling>,
    /// Where to find the values of their secret HTTP headers.
    pub(crate) headers: Vec<SecretSource>,
    /// The keys that a plan may have. Empty if there are no plans.
    pub(crate) keys: Vec<DeclaredKey>,
}

/// Reads the `[plans]` of the document `root`. An absent key keeps its value from `default`.
pub(crate) fn read(root: &Table, default: &JobTypeOptions, base: &Path, findings: &mut Findings) -> Plans {
    let mut plans = Plans::default();
    let Some(Entry { value, .. }) = root.get("plans") else { return plans };
    let setting = Setting { path: "plans".to_owned(), value };
    let Some(table) = findings.take(setting.table("a [plans.NAME] table for each plan")) else { return plans };
    for entry in &table.entries {
        if JobType::parse(&entry.key).is_ok() {
            plans.add(entry, default, base, findings);
        } else {
            let problem = Problem::new(format!("`{}` is not a valid plan name", shown(&entry.key)));
            findings.problems.push(problem.at(&entry.key_span, JobType::EXPECTED));
        }
    }
    if !plans.by_name.is_empty() {
        refuse_catch_all(root, findings);
    }
    plans
}

impl Plans {
    fn add(&mut self, entry: &Entry, default: &JobTypeOptions, base: &Path, findings: &mut Findings) {
        let mut section = Section::open(subtable_path("plans", &entry.key), Some(&entry.value), findings);
        let mut plan = ceiling::read(&mut section);
        section.key("wasm", boolean(), &mut plan.allows_wasm);

        let mut options = defaults::read(&mut section, default);
        ceiling::cap_max_timeout(&section, &mut options);
        section.without_effect(&["reuse"], "each deployment sets this for itself");
        options.concurrency = section.optional("concurrency", jobs::type_concurrency());
        options.start_within = section.optional("start_within", jobs::start_within());
        options.queue_limits = limits::read(&mut section, TypeLimits::default());
        section.key("read_results", grants::job_types(), &mut options.read_results);

        let own_types = TypePattern::parse(TenantName::SELF).unwrap_or_else(|_| TypePattern::any());
        let headers = grants::read_inheritable(&mut section, &own_types, base, &mut options.grants);
        self.headers.extend(headers.into_iter().map(|header| header.in_plan(&entry.key)));

        self.keys = section.close();
        plan.options = Arc::new(options);
        self.by_name.insert(entry.key.clone(), plan);
    }
}

/// Reports `[jobs."*"]`. Its counts would include the types and jobs of every tenant.
fn refuse_catch_all(root: &Table, findings: &mut Findings) {
    if let Some(Entry { value, .. }) = root.get("jobs")
        && let Ok(jobs) = (Setting { path: "jobs".to_owned(), value }).table("")
        && let Some(catch_all) = jobs.get("*")
    {
        let problem = Problem::new("[jobs.\"*\"] cannot be combined with plans");
        let help = "give your own deployments a prefix, such as [jobs.\"app.*\"]";
        findings.problems.push(problem.at(&catch_all.key_span, "matches the types of every tenant").with_help(help));
    }
}
