//! The languages in which scripts can be written.

use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;
use std::{fmt, fs};

use brotli_decompressor::Decompressor;

/// Every language that has an engine.
pub(crate) static LANGUAGES: [Language; 2] = [
    Language {
        name: "JavaScript",
        extensions: &["js", "ts"],
        engine: || Some(&JAVASCRIPT_ENGINE),
        // Many libraries choose between their development and production builds while they are imported.
        is_visible: |variable| variable == "NODE_ENV",
        load_cpu_time: Duration::from_secs(15),
        needs_extensions: false,
        unreported_frame: "<native code>",
        samples_waits: false,
    },
    Language {
        name: "Python",
        extensions: &["py", "pyz"],
        engine: || PYTHON_ENGINE.get(),
        // Libraries read variables of their own while they are imported, and importing them in each attempt is slow.
        is_visible: |_| true,
        // Importing two large SDKs takes ten seconds on an idle machine, and a load may do that more than once.
        load_cpu_time: Duration::from_secs(120),
        needs_extensions: true,
        unreported_frame: "<Python code>",
        samples_waits: true,
    },
];

static JAVASCRIPT_ENGINE: EngineSource = EngineSource::Compressed(include_bytes!("../../engines/javascript.wasm.br"));

static PYTHON_ENGINE: OnceLock<EngineSource> = OnceLock::new();

/// A language, and the engine that runs its scripts.
pub struct Language {
    /// The language's name, such as `JavaScript`.
    pub name: &'static str,
    /// The file extensions of its scripts, without the dot.
    pub(crate) extensions: &'static [&'static str],
    engine: fn() -> Option<&'static EngineSource>,
    /// Whether top-level code may read the value of this variable of `env` while the script is loaded.
    pub(crate) is_visible: fn(&str) -> bool,
    /// The CPU time that all steps of a load may take together.
    pub(crate) load_cpu_time: Duration,
    /// Whether the engine needs [`SandboxOptions::wasm_extensions`](crate::SandboxOptions::wasm_extensions).
    pub(crate) needs_extensions: bool,
    /// What is computing when the engine hasn't reported any frames with `trace.report`.
    pub(crate) unreported_frame: &'static str,
    /// Whether the engine also reports the frames of a call that blocks, and clears them when that call returns.
    pub(crate) samples_waits: bool,
}

/// Where an engine's component is.
#[derive(Debug)]
pub enum EngineSource {
    /// In the executable, compressed with Brotli.
    Compressed(&'static [u8]),
    /// In a file, which needn't exist until a script is loaded.
    File(PathBuf),
}

impl Language {
    /// Returns the language of the file with this name, or `None` if it isn't a script.
    pub fn of(file: &str) -> Option<&'static Self> {
        let (_, extension) = file.rsplit_once('.')?;
        LANGUAGES.iter().find(|language| language.extensions.contains(&extension))
    }

    /// Tells all sandboxes of this process where the Python engine is. Only the first call has an effect.
    ///
    /// The engine is too large to be a part of this crate. `jobq engine build` writes it to a file, and the release
    /// packages embed it. Without it, Python scripts are refused.
    pub fn set_python_engine(source: EngineSource) {
        _ = PYTHON_ENGINE.set(source);
    }

    /// Returns the BLAKE3 hash of the engine as it is stored, which identifies its code in the cache.
    ///
    /// # Errors
    ///
    /// Fails if the engine hasn't been built, or can't be read.
    pub fn engine_digest(&self) -> io::Result<[u8; 32]> {
        Ok(match (self.engine)().ok_or_else(not_built)? {
            EngineSource::Compressed(bytes) => blake3::hash(bytes).into(),
            EngineSource::File(path) => blake3::hash(&read_file(path)?).into(),
        })
    }

    /// Returns the engine's component.
    pub(crate) fn read_engine(&self) -> io::Result<Vec<u8>> {
        match (self.engine)().ok_or_else(not_built)? {
            EngineSource::Compressed(bytes) => {
                let mut component = Vec::new();
                Decompressor::new(*bytes, 64 << 10).read_to_end(&mut component)?;
                Ok(component)
            }
            EngineSource::File(path) => read_file(path),
        }
    }
}

fn read_file(path: &Path) -> io::Result<Vec<u8>> {
    fs::read(path).map_err(|error| match error.kind() {
        ErrorKind::NotFound => not_built(),
        kind => io::Error::new(kind, format!("cannot read `{}`: {error}", path.display())),
    })
}

fn not_built() -> io::Error {
    let message =
        "it hasn't been built for this version of jobq; run `jobq engine build` once, and save the script again";
    io::Error::new(ErrorKind::NotFound, message)
}

impl fmt::Debug for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}
