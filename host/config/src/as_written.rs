//! The settings file as JSON, for a deployment of its job types.

use std::io;
use std::path::Path;

use serde_json::{Value as Json, json};

use super::keys::shared_grants::SharedGrants;
use super::problem::Findings;
use super::settings::Settings;
use super::source::span::{Origin, Source};
use super::source::tree::{self, Shape, Table, Value};

impl Settings {
    /// Reads the settings file again, and returns its keys and values as they were written, except that each job type
    /// has a copy of its shared grants. Without a file, the object is empty.
    ///
    /// # Errors
    ///
    /// Fails if the file can no longer be read or parsed.
    pub fn as_written(&self) -> io::Result<Json> {
        let text = self.file.as_ref().map(std::fs::read_to_string).transpose()?.unwrap_or_default();
        let source = Source::new(Origin::File, "", text.trim_start_matches('\u{feff}').to_owned());
        let root = tree::parse(&source).map_err(|_| io::Error::other("it is no longer valid TOML"))?;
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
}

fn object_of(table: &Table) -> Json {
    table.entries.iter().map(|entry| (entry.key.clone(), json_of(&entry.value))).collect()
}

fn json_of(value: &Value) -> Json {
    match &value.shape {
        Shape::Text(text) => json!(text),
        Shape::Integer(number) => json!(number),
        Shape::Float(number) => json!(number),
        Shape::Boolean => json!(value.span.text() == "true"),
        Shape::Datetime => json!(value.span.text()),
        Shape::List(items) => items.iter().map(json_of).collect(),
        Shape::Table(table) => object_of(table),
    }
}
