//! Reads the settings that a daemon starts with.

use std::collections::BTreeSet;

use jobq_config::{ConfigError, Environment, Exposure, Location, RenderStyle, Settings};
use jobq_queue::SettingsProblem;

use super::isolation::{self, Sorted};
use super::saved::{Parsed, Sources};
use super::stamps::Stamps;

/// The settings that a daemon starts with, and what it needs in order to reload them.
#[derive(Debug)]
pub struct StartupSettings {
    pub(super) settings: Settings,
    pub(super) sources: Sources,
    pub(super) exposure: Exposure,
    pub(super) stamps: Stamps,
    /// The types that are out of service.
    pub(super) rejected: BTreeSet<String>,
    pub(super) reports: Vec<SettingsProblem>,
}

impl StartupSettings {
    /// Reads the settings and their secrets, which blocks for as long as the file system does. A job type that has a
    /// problem is logged, and stays out of service until a reload has corrected it.
    ///
    /// # Errors
    ///
    /// Fails if a problem isn't confined to one job type. The error lists every problem.
    pub fn load(location: Location, environment: Environment) -> Result<Self, ConfigError> {
        let sources = Sources { location, environment };
        let mut exposure = Exposure::default();
        let saved = sources.read(&exposure, &BTreeSet::new());
        let Parsed { mut settings, problems, .. } = saved.parsed?;
        let sorted = Sorted::new(problems.clone());
        if !sorted.of_file.is_empty() {
            return Err(ConfigError::new(problems));
        }

        isolation::isolate(&mut settings, &sorted.by_type, None);
        exposure.admit(&settings)?;
        for (name, problems) in &sorted.by_type {
            let problems = jobq_config::render(problems, RenderStyle::Plain);
            tracing::error!(
                "type `{name}` is out of service until its settings are corrected:\n{}",
                problems.trim_end()
            );
        }
        let reports = isolation::reports(&settings, &sorted.by_type);
        let rejected = sorted.by_type.into_keys().collect();
        Ok(Self { settings, sources, exposure, stamps: saved.stamps, rejected, reports })
    }

    /// Returns the settings.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }
}
