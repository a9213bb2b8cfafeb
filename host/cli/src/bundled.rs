//! The plugins that are embedded in the binary, with their settings.

/// The repository's own settings, which have a section for each bundled plugin.
const SETTINGS: &str = include_str!("../embedded/jobq.toml");

#[derive(Clone, Copy, Debug)]
pub(crate) struct Bundled {
    /// The job type that the plugin serves.
    pub(crate) name: &'static str,
    pub(crate) wasm: &'static [u8],
}

macro_rules! bundled {
    ($($name:literal),+) => {
        [$(Bundled { name: $name, wasm: include_bytes!(concat!("../embedded/plugins/", $name, ".wasm")) }),+]
    };
}

pub(crate) const PLUGINS: [Bundled; 6] =
    bundled!("flaky", "generate_report", "process_csv", "send_email", "thumbnail", "webhook");

impl Bundled {
    pub(crate) fn find(name: &str) -> Option<Self> {
        PLUGINS.into_iter().find(|plugin| plugin.name == name)
    }

    /// Returns the plugin's `[jobs.NAME]` section with its comments. Granted directories are under `examples/` in this
    /// repository but not in a user's project, so that prefix is removed.
    pub(crate) fn settings(&self) -> String {
        let header = format!("[jobs.{}]", self.name);
        let section = SETTINGS.split("\n\n").find(|section| section.lines().any(|line| line == header));
        format!("{}\n", section.unwrap_or(&header).replace("host = \"examples/", "host = \""))
    }
}
