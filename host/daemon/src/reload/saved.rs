//! Reads the settings file and the secrets as they are now.

use std::collections::BTreeSet;
use std::path::Path;
use std::path::PathBuf;

use jobq_config::{ConfigError, Environment, Exposure, Location, Problem, Settings};

use super::stamps::Stamps;

/// Where a daemon's settings come from.
#[derive(Clone, Debug)]
pub(super) struct Sources {
    pub(super) location: Location,
    pub(super) environment: Environment,
}

/// The result of reading the files once.
#[derive(Debug)]
pub(super) struct Saved {
    /// The metadata of each file, from just before it was read.
    pub(super) stamps: Stamps,
    /// The content, unless the settings file can't be read or isn't TOML.
    pub(super) parsed: Result<Parsed, ConfigError>,
}

/// The content of a settings file.
#[derive(Debug)]
pub(super) struct Parsed {
    /// The valid parts, with their secrets.
    pub(super) settings: Settings,
    pub(super) problems: Vec<Problem>,
    /// Whether the file has a length of zero.
    pub(super) is_empty: bool,
}

impl Sources {
    /// Returns the settings file and the env file, which need not exist.
    pub(super) fn files(&self) -> impl Iterator<Item = &Path> {
        [self.location.path()].into_iter().chain(self.environment.variables().file().path())
    }

    /// Reads and checks the files. This blocks for as long as the file system does. A secret in one of the `busy`
    /// files counts as a problem of its job type.
    pub(super) fn read(&self, exposure: &Exposure, busy: &BTreeSet<PathBuf>) -> Saved {
        let mut stamps = Stamps::default();
        for file in self.files() {
            stamps.add(file);
        }
        let loaded = self.environment.reread().and_then(|now| jobq_config::load_valid_parts(&self.location, &now));
        let (mut settings, mut problems) = match loaded {
            Ok(loaded) => loaded,
            Err(error) => return Saved { stamps, parsed: Err(error) },
        };

        for secret in &settings.secrets {
            let Some(file) = secret.file() else { continue };
            stamps.add(file);
            if busy.contains(file) {
                problems.push(secret.problem("is still being written", format!("this is `{}`", file.display())));
            }
        }
        if let Some(tls) = &settings.server.tls {
            stamps.add(&tls.cert);
            stamps.add(&tls.key);
        }
        problems.extend(settings.read_secrets());
        problems.extend(exposure.problems(&settings));

        let is_empty = stamps.is_empty_file(self.location.path());
        Saved { stamps, parsed: Ok(Parsed { settings, problems, is_empty }) }
    }
}
