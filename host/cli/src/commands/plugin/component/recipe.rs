//! Components that bring their own build: a `build.sh` for any toolchain, or the `Makefile` of the C and Zig templates.
//!
//! Either writes a `.wasm` file to the component's directory, under any name.

use std::collections::BTreeMap;
use std::fs::{self, DirEntry};
use std::path::{Path, PathBuf};

use super::sdk::Sdk;
use super::source_dir::SourceDir;
use crate::commands::plugin::project::{Language, Stamp, command, make_command};
use crate::exit::{Code, Failure};

const SCRIPT: &str = "build.sh";

/// The main source file of each template that has a `Makefile`, and its recipe.
const TEMPLATES: [(&str, Recipe); 4] = [
    ("handler.zig", Recipe::Make { language: Language::Zig, has_sdk: true }),
    ("main.zig", Recipe::Make { language: Language::Zig, has_sdk: false }),
    ("handler.c", Recipe::Make { language: Language::C, has_sdk: true }),
    ("main.c", Recipe::Make { language: Language::C, has_sdk: false }),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Recipe {
    Script,
    Make { language: Language, has_sdk: bool },
}

impl Recipe {
    pub(super) fn of(dir: &Path) -> Option<Self> {
        if dir.join(SCRIPT).exists() {
            return Some(Self::Script);
        }
        if !dir.join("Makefile").exists() {
            return None;
        }
        TEMPLATES.into_iter().find(|(source, _)| dir.join(source).exists()).map(|(_, recipe)| recipe)
    }

    pub(super) fn build(self, dir: &SourceDir) -> anyhow::Result<PathBuf> {
        let mut command = match self {
            Self::Script => command("sh", &[SCRIPT]),
            Self::Make { language, has_sdk } => {
                if has_sdk {
                    Sdk::of_c(&dir.path).refresh()?;
                }
                make_command(language)?
            }
        };
        let before = outputs(&dir.path);
        dir.run(command.current_dir(&dir.path))?;
        Ok(dir.path.join(find_output(dir, &before)?))
    }
}

/// Returns the `.wasm` files in `dir`, by name.
fn outputs(dir: &Path) -> BTreeMap<String, Stamp> {
    let output = |entry: DirEntry| {
        let name = entry.file_name().into_string().ok().filter(|name| name.ends_with(".wasm"))?;
        let file = fs::metadata(entry.path()).ok()?;
        Some((name, Stamp::of(&file)))
    };
    fs::read_dir(dir).into_iter().flatten().flatten().filter_map(output).collect()
}

/// Returns the `.wasm` file that was written since `before`. An incremental build may write none, in which case all
/// existing ones are candidates. If there are several candidates, the one with the component's name wins.
fn find_output(dir: &SourceDir, before: &BTreeMap<String, Stamp>) -> Result<String, Failure> {
    let now = outputs(&dir.path);
    let expected = dir.plugin_name();
    let (written, untouched): (Vec<_>, Vec<_>) = now.keys().partition(|name| now.get(*name) != before.get(*name));
    let candidates = if written.is_empty() { untouched } else { written };
    match &candidates[..] {
        [only] => Ok((*only).clone()),
        several if several.contains(&&expected) => Ok(expected),
        _ => Err(Failure::new(Code::Problems, format!("the build succeeded, but didn't write `{expected}`"))
            .hint("it must write that file, or exactly one other .wasm file, to its own directory")),
    }
}
