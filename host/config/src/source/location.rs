//! Finds and reads the settings file.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

use super::span::{Origin, Source, Span};
use crate::TextFile;
use crate::problem::Problem;

/// The file that is read if none is named.
const DEFAULT: &str = "jobq.toml";

/// The maximum size of the file, in bytes.
const MAX_BYTES: usize = 4 << 20;

/// Where to look for the settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Location {
    /// In this file, which must exist.
    Named {
        /// The file.
        path: PathBuf,
        /// Where the path came from, for messages: `--config` or `JOBQ_CONFIG`.
        by: &'static str,
    },
    /// In `jobq.toml` in the current directory. If it doesn't exist, the built-in defaults apply.
    Default,
}

impl Location {
    /// Chooses `--config FILE`, then the value of `JOBQ_CONFIG`, then `./jobq.toml`. An empty variable counts as unset.
    pub fn choose(flag: Option<PathBuf>, variable: Option<OsString>) -> Self {
        match (flag, variable) {
            (Some(path), _) => Self::Named { path, by: "--config" },
            (None, Some(path)) if !path.is_empty() => Self::Named { path: path.into(), by: "JOBQ_CONFIG" },
            (None, _) => Self::Default,
        }
    }

    /// Returns the path of the file, which may not exist.
    pub fn path(&self) -> &Path {
        match self {
            Self::Named { path, .. } => path,
            Self::Default => Path::new(DEFAULT),
        }
    }

    /// Reads the file. Returns `None` if no file was named and `jobq.toml` doesn't exist.
    pub(crate) fn read(&self) -> Result<Option<Text>, Problem> {
        let path = self.path();
        match Self::read_file(path) {
            Ok(file) => Text::new(path, file).map(Some),
            Err(error) if *self == Self::Default && error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(self.unreadable(path, &error)),
        }
    }

    /// Reads the settings file at `path`.
    ///
    /// # Errors
    ///
    /// Fails if it can't be read, isn't a regular file, or is larger than 4 MiB.
    pub fn read_file(path: &Path) -> io::Result<TextFile> {
        TextFile::read(path, MAX_BYTES)
    }

    fn unreadable(&self, path: &Path, error: &io::Error) -> Problem {
        let shown = path.display();
        match self {
            Self::Named { by, .. } => Problem::new(format!("cannot read the settings from `{shown}`: {error}"))
                .with_help(format!("{by} names this file; without it, ./{DEFAULT} or the built-in defaults apply")),
            Self::Default => Problem::new(format!("cannot read the settings from `{shown}`: {error}")),
        }
    }
}

#[derive(Debug)]
pub(crate) struct Text {
    pub(crate) path: PathBuf,
    pub(crate) text: String,
}

impl Text {
    fn new(path: &Path, file: TextFile) -> Result<Self, Problem> {
        let Some(invalid) = file.first_invalid() else {
            return Ok(Self { path: path.to_owned(), text: file.into_lossy_text() });
        };
        let shown = file.lossy_text().replace('\0', "\u{fffd}");
        let source = Source::new(Origin::File, &path.display().to_string(), shown);
        let span = Span::new(&source, invalid..invalid + 1);
        Err(Problem::new("the file is not UTF-8")
            .at(&span, "the first invalid byte")
            .with_help("save the file as UTF-8"))
    }

    /// The directory that relative paths are resolved against.
    pub(crate) fn base(&self) -> &Path {
        self.path.parent().unwrap_or(Path::new(""))
    }
}
