//! Finds the plugin that a build has written.
//!
//! `build.sh` and `Makefile` choose the file's name themselves, so it may differ from the name of the directory.

use std::collections::BTreeMap;
use std::fs::{self, DirEntry};

use super::detect::Project;
use super::sources::Stamp;
use crate::exit::{Code, Failure};

/// A snapshot of the `.wasm` files at the top of a project, by file name.
pub(crate) struct Outputs(BTreeMap<String, Stamp>);

impl Outputs {
    pub(crate) fn scan(project: &Project) -> Self {
        let output = |entry: DirEntry| {
            let name = entry.file_name().into_string().ok().filter(|name| name.ends_with(".wasm"))?;
            let file = fs::metadata(entry.path()).ok()?;
            Some((name, Stamp::of(&file)))
        };
        Self(fs::read_dir(&project.dir).into_iter().flatten().flatten().filter_map(output).collect())
    }

    /// Returns the `.wasm` file that was written since this snapshot. An incremental build may write none, in which
    /// case all existing ones are candidates. If there are several candidates, the one with the project's name wins.
    pub(crate) fn find_plugin(&self, project: &Project) -> Result<String, Failure> {
        let now = Self::scan(project).0;
        let expected = format!("{}.wasm", project.name);
        let (written, untouched): (Vec<_>, Vec<_>) = now.keys().partition(|name| now.get(*name) != self.0.get(*name));
        let candidates = if written.is_empty() { untouched } else { written };
        match &candidates[..] {
            [only] => Ok((*only).clone()),
            several if several.contains(&&expected) => Ok(expected),
            _ => Err(Failure::new(Code::Problems, format!("the build succeeded, but didn't write `{expected}`"))
                .hint("it must write that file, or exactly one other .wasm file, to the project's directory")),
        }
    }
}
