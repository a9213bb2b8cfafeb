//! Which file names are plugins, and what to tell the user about the others. Pure: no I/O.

use std::fmt;

use crate::script::language::LANGUAGES;

/// A file name in the plugin directory, without a path.
pub type FileName = String;

/// The file extension of WebAssembly plugins.
pub const WASM: &str = "wasm";

/// The endings of type declarations and tests, before their extension. Such files sit beside a script.
const NOT_HANDLERS: [&str; 2] = [".d", ".test"];

/// File extensions that are probably typos of `wasm`.
const MISTYPED: [&str; 4] = ["wsm", "wam", "was", "wams"];

/// The extensions of JavaScript and TypeScript files that aren't loaded.
const OTHER_SCRIPTS: [&str; 6] = ["mjs", "cjs", "mts", "cts", "jsx", "tsx"];

/// The extensions of documentation, manifests and source maps.
const COMPANIONS: [&str; 8] = ["md", "json", "jsonc", "toml", "yaml", "yml", "lock", "map"];

/// The names, without an extension, of other files that every kind of directory may have.
const COMPANION_NAMES: [&str; 4] = ["readme", "license", "notice", "makefile"];

/// The parts of a name that mark a backup, or a file that is still being written, as in `hello.ts.tmp.4711`.
const TEMPORARY: [&str; 7] = ["tmp", "temp", "bak", "orig", "old", "swp", "part"];

/// Returns the file extensions of plugins. If several files have the name of a type, the first extension wins.
///
/// Scripts come first, because a handler that was built as a `.wasm` file is later replaced by its script.
pub fn extensions() -> impl Iterator<Item = &'static str> {
    let scripts = LANGUAGES.iter().flat_map(|language| language.extensions);
    scripts.copied().chain([WASM])
}

/// Returns the extension that the file `name` has as a plugin. Any file that isn't a script is taken for WebAssembly.
pub fn extension_of(name: &str) -> &'static str {
    let extension = name.rsplit_once('.').map(|(_, extension)| extension);
    extensions().find(|known| Some(*known) == extension).unwrap_or(WASM)
}

/// Returns the names of the files that can serve `job_type` without a `plugin` setting, the preferred one first.
pub fn files_named_after(job_type: &str) -> impl Iterator<Item = FileName> {
    extensions().map(move |extension| format!("{job_type}.{extension}"))
}

/// Returns the part of a plugin's file name that can be a job type, or `None` if the file isn't a plugin.
pub fn stem(name: &str) -> Option<&str> {
    let (stem, extension) = name.rsplit_once('.')?;
    let is_plugin = extensions().any(|known| known == extension);
    let is_hidden = name.starts_with('.');
    let is_companion = extension != WASM && is_declaration_or_test(stem);
    if is_plugin && !is_hidden && !is_companion { Some(stem) } else { None }
}

fn is_declaration_or_test(stem: &str) -> bool {
    NOT_HANDLERS.iter().any(|ending| stem.ends_with(ending))
}

/// A file in the plugin directory that serves no job type, although its author probably expects it to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ignored {
    /// The file's name, with bytes outside printable ASCII escaped.
    pub name: String,
    /// Why the file is ignored, and what to do about it.
    pub reason: String,
}

impl Ignored {
    pub(super) fn new(name: &[u8], reason: impl Into<String>) -> Self {
        Self { name: name.escape_ascii().to_string(), reason: reason.into() }
    }

    /// Returns the warning for a file that is never loaded, or `None` if the file is a plugin or needs no warning.
    pub(super) fn by_name(bytes: &[u8]) -> Option<Self> {
        let name = String::from_utf8_lossy(bytes);
        if stem(&name).is_some() {
            return str::from_utf8(bytes).is_err().then(|| Self::new(bytes, "its name is not UTF-8; rename it"));
        }

        let name = name.to_ascii_lowercase();
        let (base, extension) = name.rsplit_once('.').unwrap_or((&name, ""));
        if is_temporary(&name) || is_companion(base, extension) {
            return None;
        }
        Some(Self::new(bytes, unusable(extension)))
    }
}

impl fmt::Display for Ignored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` serves nothing: {}", self.name, self.reason)
    }
}

/// Whether the file is hidden, or belongs to an editor. Vim tests a directory by creating a file named `4913`, and
/// `sed -i` writes to one such as `sedfAZcAb`.
fn is_temporary(name: &str) -> bool {
    name.starts_with(['.', '#'])
        || (name.starts_with("sed") && name.len() == 9 && !name.contains('.'))
        || name.ends_with(['~', '_'])
        || name.bytes().all(|byte| byte.is_ascii_digit())
        || name.split('.').skip(1).any(|part| TEMPORARY.contains(&part))
}

fn is_companion(base: &str, extension: &str) -> bool {
    COMPANIONS.contains(&extension) || COMPANION_NAMES.contains(&base) || is_declaration_or_test(base)
}

/// Explains why a file with this extension, in lower case, isn't loaded.
fn unusable(extension: &str) -> String {
    if extension == "cwasm" {
        "native code is never loaded from the plugin directory, only the .wasm it was built from".to_owned()
    } else if extension == "wat" {
        "it is WebAssembly in text form; build a component from it".to_owned()
    } else if MISTYPED.contains(&extension) {
        "its name has to end in `.wasm`; rename it".to_owned()
    } else if extensions().any(|known| known == extension) {
        format!("its name has to end in `.{extension}`, in lower case; rename it")
    } else if OTHER_SCRIPTS.contains(&extension) {
        "a script's name has to end in `.js` or `.ts`; rename it, or bundle it with `jobq plugin build`".to_owned()
    } else {
        "a plugin is a `.js`, `.ts`, `.py` or `.wasm` file; build other languages with `jobq plugin build`, and keep \
         other files in another directory"
            .to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_visible_handlers_are_plugins() {
        for name in ["send.email.wasm", "send.email.js", "send.email.ts", "send.email.py", "send.email.pyz"] {
            assert_eq!(stem(name), Some("send.email"));
        }
        assert_eq!(stem("load.test.wasm"), Some("load.test"));
        for other in [".wasm", ".hidden.ts", "a.cwasm", "a.wasm.tmp", "wasm", "a.d.ts", "a.test.js", "a.mjs"] {
            assert_eq!(stem(other), None, "{other}");
        }
    }

    #[test]
    fn an_unusable_file_gets_a_remedy() {
        for (name, expected) in [
            (&b"b.WASM"[..], "`b.WASM` serves nothing: its name has to end in `.wasm`, in lower case"),
            (b"b.TS", "its name has to end in `.ts`, in lower case"),
            (b"c.cwasm", "native code"),
            (b"g.wsm", "its name has to end in `.wasm`;"),
            (b"h.wat", "it is WebAssembly in text form"),
            (b"caf\xe9.wasm", "`caf\\xe9.wasm` serves nothing: its name is not UTF-8"),
            (b"hello.mjs", "has to end in `.js` or `.ts`"),
            (b"hello.tsx", "has to end in `.js` or `.ts`"),
            (b"hello.rb", "a plugin is a"),
            (b"hello.txt", "a plugin is a"),
            (b"hello", "a plugin is a"),
        ] {
            let warning = Ignored::by_name(name).unwrap().to_string();
            assert!(warning.contains(expected), "{warning}");
        }
    }

    #[test]
    fn plugins_backups_and_companions_get_no_warning() {
        let plugins = ["a.wasm", "a.js", "a.ts"];
        let backups =
            [".d.WASM", "a.ts~", "#a.ts#", "a.ts.bak", "a.ts.tmp.4711", "a.ts___jb_tmp___", "4913", "sedfAZcAb"];
        let companions =
            ["README.md", "README.txt", "LICENSE", "package.json", "a.d.ts", "a.test.ts", "a.js.map", "__pycache__"];
        for name in plugins.into_iter().chain(backups).chain(companions) {
            assert_eq!(Ignored::by_name(name.as_bytes()), None, "{name}");
        }
    }
}
