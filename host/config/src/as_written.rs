//! The settings file as JSON, for a deployment of its job types.

use crate::check::DECLARED;
use crate::expansion;
use crate::source::environment::{Environment, overridden_by};
use jobq_queue::JobType;
use std::io;
use std::path::Path;

use serde_json::{Value as Json, json};

use super::keys::shared_grants::SharedGrants;
use super::problem::Findings;
use super::settings::Settings;
use super::source::location::Location;
use super::source::span::{Origin, Source};
use super::source::tree::{self, Shape, Table, Value};

impl Settings {
    /// Reads the settings file again, and returns its keys and values as they were written, except that variables are
    /// expanded, and each job type has a copy of its shared grants. Without a file, the object is empty. No
    /// [override](Self::overrides_of_release) applies.
    ///
    /// # Errors
    ///
    /// Fails if the file can no longer be read or parsed.
    pub fn as_written(&self) -> io::Result<Json> {
        let text = match &self.file {
            Some(file) => Location::read_file(file)?.into_text()?,
            None => String::new(),
        };
        let source = Source::new(Origin::File, "", text);
        let mut root = tree::parse(&source).map_err(|_| io::Error::other("it is no longer valid TOML"))?;
        expansion::expand(&mut root, &DECLARED, &Environment::new(self.variables.clone()));
        let mut written = object_of(&root);

        // Loading the settings has reported these.
        let mut findings = Findings::default();
        let shared = SharedGrants::read(&root, Path::new(""), &mut findings);
        if let Some(Shape::Table(jobs)) = root.get("jobs").map(|entry| &entry.value.shape) {
            for entry in &jobs.entries {
                written["jobs"][&entry.key] = json_of(&shared.add_to(&entry.value, &mut findings));
            }
        }
        Ok(written)
    }

    /// Returns a warning for each directory of an external type that only the sandbox could map to its guest path.
    pub fn unmapped_directories(&self) -> Vec<(&JobType, String)> {
        let written = self.as_written().unwrap_or_default();
        let base = self.file.as_deref().and_then(Path::parent).unwrap_or(Path::new(""));
        let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
        let mut warnings = Vec::new();
        for job_type in self.worker.job_types.external() {
            for dir in written["jobs"][job_type.as_str()]["dirs"].as_array().into_iter().flatten() {
                if let Some(host) = dir["host"].as_str()
                    && let Some(guest) = dir["guest"].as_str()
                    && real(&base.join(host)) != real(Path::new(guest))
                {
                    let warning = format!(
                        "`{job_type}` is external, and its worker will refuse to start unless `{host}` is `{guest}` on \
                         its host; remove `dirs`, and pass the path in `env`"
                    );
                    warnings.push((job_type, warning));
                }
            }
        }
        warnings
    }

    /// Returns the names of the `JOBQ_SECTION__KEY` variables that override a setting in a release.
    pub fn overrides_of_release(&self) -> Vec<&str> {
        let is_released =
            |section: &str| matches!(&*section.to_lowercase(), "defaults" | "jobs" | "grants" | "schedules");
        let mut names = self.variables.names();
        names.retain(|name| overridden_by(name).is_some_and(|(section, _)| is_released(section)));
        names
    }
}

fn object_of(table: &Table) -> Json {
    table.entries.iter().map(|entry| (entry.key.clone(), json_of(&entry.value))).collect()
}

fn json_of(value: &Value) -> Json {
    match &value.shape {
        Shape::Text(text) => json!(text),
        Shape::Integer(number) => json!(number),
        Shape::Float(number) => json!(number),
        Shape::Boolean(is_true) => json!(is_true),
        Shape::Datetime => json!(value.span.text()),
        Shape::List(items) => items.iter().map(json_of).collect(),
        Shape::Table(table) => object_of(table),
    }
}
