//! Handlers in a Cargo workspace: adding one to it, and building one.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use anyhow::Context as _;
use jobq_config::TextFile;
use serde::Deserialize;
use toml_edit::{Array, DocumentMut, InlineTable, Item, Table, TableLike, value};
use walkdir::WalkDir;

use super::sdk::Sdk;
use super::source_dir::SourceDir;
use crate::commands::plugin::project::template::RUST_SDK;
use crate::commands::plugin::project::{add_rust_target, ignore_in_git, is_generated, read_source, require};
use crate::exit::{Code, Failure};

pub(crate) const MANIFEST: &str = "Cargo.toml";

/// The profile that handlers are built with, if the workspace has it. `release` belongs to the application.
const PROFILE: &str = "jobq";

const PROFILE_TABLE: &str = r#"
# `jobq plugin build` compiles the handlers with this profile.
[profile.jobq]
inherits = "release"
opt-level = "s"
lto = true
codegen-units = 1
panic = "abort"
# Keep function names, so that traps have readable stack frames.
strip = "debuginfo"
"#;

/// tokio, and every crate that is built on it, needs these flags for sockets on WASI.
const RUSTFLAGS: [&str; 2] = ["--cfg", "tokio_unstable"];

const WRONG_TYPE: &str = "cannot edit Cargo.toml, because a key of `[workspace]` has the wrong type";

/// The target of a package that becomes the component.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A `cdylib`.
    Handler,
    /// A binary.
    Program,
}

impl Kind {
    /// Returns `None` unless `dir` is a package with such a target.
    pub(super) fn of(dir: &Path) -> Option<Self> {
        let text = read_source(&dir.join(MANIFEST)).ok()?.into_lossy_text();
        // Building a broken manifest reports the mistake. Skipping it would leave the handler's old version in place.
        let Ok(manifest) = text.parse::<DocumentMut>() else { return Some(Self::Handler) };
        if lists(lookup(&manifest, &["lib", "crate-type"]), "cdylib") {
            Some(Self::Handler)
        } else if manifest.contains_key("bin") || dir.join("src/main.rs").exists() || dir.join("src/bin").exists() {
            Some(Self::Program)
        } else {
            None
        }
    }
}

/// A workspace, or a package that isn't in one.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Workspace {
    pub(crate) root: PathBuf,
}

/// The part of Cargo's JSON messages that names what it has built.
#[derive(Deserialize)]
struct Artifact {
    /// Starts with `path+` for a local package.
    package_id: String,
    manifest_path: PathBuf,
    filenames: Vec<PathBuf>,
    executable: Option<PathBuf>,
}

impl Workspace {
    /// Returns the nearest workspace in or above `dir` that doesn't exclude it, or else the nearest package. `dir` must
    /// be absolute.
    pub(crate) fn containing(dir: &Path) -> Option<Self> {
        let packages: Vec<&Path> = dir.ancestors().filter(|dir| dir.join(MANIFEST).is_file()).collect();
        let root = packages.iter().find(|root| is_workspace_of(root, dir)).or(packages.first())?;
        Some(Self { root: root.to_path_buf() })
    }

    /// Excludes `dir`, which isn't a package, if a glob among the members would match it. Returns whether it did.
    pub(crate) fn exclude_from_glob(&self, dir: &Path) -> anyhow::Result<bool> {
        let mut manifest = read_manifest(&self.root)?;
        let path = dir.strip_prefix(&self.root)?.to_string_lossy();
        if !lists(lookup(&manifest, &["workspace", "members"]), &glob_for(&path)) {
            return Ok(false);
        }
        let workspace = table_in(manifest.as_table_mut(), "workspace");
        workspace.and_then(|workspace| add_to_list(workspace, "exclude", &path)).context(WRONG_TYPE)?;
        self.write_manifest(&manifest.to_string())?;
        Ok(true)
    }

    /// Makes the package in `dir` a member, and gives a handler the SDK. Creates the workspace if it doesn't exist.
    /// Returns the paths that it has created or changed, relative to the root.
    pub(crate) fn add_member(&self, dir: &Path, kind: Kind) -> anyhow::Result<Vec<String>> {
        let is_new = !self.root.join(MANIFEST).exists();
        let mut manifest = if is_new { DocumentMut::new() } else { read_manifest(&self.root)? };
        let member = dir.strip_prefix(&self.root)?.to_string_lossy();
        let strangers = if manifest.contains_key("workspace") { Vec::new() } else { self.packages_below() };
        add_to_manifest(&mut manifest, &member, kind, &strangers).context(WRONG_TYPE)?;
        let profile = if has_profile(&manifest) { "" } else { PROFILE_TABLE };

        let mut paths = vec![MANIFEST.to_owned()];
        if uses_sdk_copy(&manifest) && Sdk::of_rust(&self.root).refresh()? {
            paths.push(RUST_SDK.to_owned());
        }
        if is_new {
            ignore_in_git(&self.root, &["/target/"])?;
        }
        self.write_manifest(&format!("{manifest}{profile}"))?;
        Ok(paths)
    }

    /// Returns the outermost packages and workspaces below the root, relative to it. Cargo refuses to build those in a
    /// workspace that neither lists nor excludes them.
    fn packages_below(&self) -> Vec<String> {
        let mut packages = Vec::new();
        let walk = WalkDir::new(&self.root).min_depth(1).sort_by_file_name().into_iter();
        let mut dirs = walk.filter_entry(|entry| entry.file_type().is_dir() && !is_generated(entry.file_name()));
        while let Some(entry) = dirs.next() {
            if let Ok(entry) = entry
                && entry.path().join(MANIFEST).is_file()
            {
                packages.extend(entry.path().strip_prefix(&self.root).map(|path| path.display().to_string()));
                dirs.skip_current_dir();
            }
        }
        packages
    }

    fn write_manifest(&self, text: &str) -> anyhow::Result<()> {
        let file = self.root.join(MANIFEST);
        fs::write(&file, text).with_context(|| format!("cannot write `{}`", file.display()))
    }

    /// Builds one package. Building several at once would unify their features, so that a component would depend on
    /// which others are built with it.
    pub(super) fn build(&self, dir: &SourceDir, kind: Kind) -> anyhow::Result<PathBuf> {
        let manifest = read_manifest(&self.root)?;
        if uses_sdk_copy(&manifest) {
            Sdk::of_rust(&self.root).refresh()?;
        }
        require("cargo", "install Rust 1.100 or newer, from rustup.rs")?;
        let target = wasi_target();
        add_rust_target(&dir.path, &target)?;

        let mut cargo = Command::new("cargo");
        cargo.args(["build", "--quiet", "--message-format=json-render-diagnostics", "--target", &target]);
        cargo.args(["--profile", if has_profile(&manifest) { PROFILE } else { "release" }]);
        cargo.arg(if kind == Kind::Handler { "--lib" } else { "--bins" });
        cargo.env("CARGO_ENCODED_RUSTFLAGS", rustflags(&dir.path, &target)?);
        let messages = dir.run(cargo.current_dir(&dir.path).stdin(Stdio::null()))?;

        let artifacts: Vec<Artifact> = messages.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        let local = artifacts.iter().filter(|artifact| artifact.package_id.starts_with("path+"));
        dir.record_dependencies(
            &self.root,
            local.filter_map(|local| local.manifest_path.parent()).map(Path::to_owned),
        )?;
        find_output(artifacts, dir)
    }
}

fn find_output(artifacts: Vec<Artifact>, dir: &SourceDir) -> anyhow::Result<PathBuf> {
    if artifacts.iter().filter(|artifact| artifact.executable.is_some()).count() > 1 {
        let failure = Failure::new(Code::Problems, format!("`{}` has more than one binary", dir.name()));
        return Err(failure.hint("give each program its own package").into());
    }
    // A dependency can be a `cdylib` too, but Cargo builds it earlier.
    let mut files = artifacts.into_iter().flat_map(|artifact| artifact.filenames);
    let output = files.rfind(|file| file.extension().is_some_and(|extension| extension == "wasm"));
    output.with_context(|| format!("Cargo has built no .wasm file for `{}`", dir.name()))
}

/// Returns `wasm32-wasip2`, unless the variable `TARGET` names another WASI target for a toolchain that lacks that one.
fn wasi_target() -> String {
    let chosen = env::var("TARGET").ok().filter(|target| target.starts_with("wasm32-wasi"));
    chosen.unwrap_or_else(|| "wasm32-wasip2".to_owned())
}

/// Returns the user's flags, followed by [`RUSTFLAGS`]. Cargo can't add to them itself, because it takes its flags from
/// only one of several variables and settings.
fn rustflags(dir: &Path, target: &str) -> anyhow::Result<String> {
    let config = cargo_config2::Config::load_with_cwd(dir).context("cannot read Cargo's configuration")?;
    let mut flags = config.rustflags(target).context("cannot read Cargo's `rustflags`")?.unwrap_or_default();
    for flag in RUSTFLAGS {
        flags.push(flag);
    }
    Ok(flags.encode()?)
}

fn read_manifest(dir: &Path) -> anyhow::Result<DocumentMut> {
    let file = dir.join(MANIFEST);
    let text = read_source(&file).and_then(TextFile::into_text);
    let text = text.with_context(|| format!("cannot read `{}`", file.display()))?;
    let invalid = |error| Failure::new(Code::Problems, format!("`{}` is invalid: {error}", file.display()));
    Ok(text.parse().map_err(invalid)?)
}

/// Whether `root` is a workspace that doesn't exclude `dir`. As in Cargo, a listed member is never excluded.
fn is_workspace_of(root: &Path, dir: &Path) -> bool {
    let Ok(manifest) = read_manifest(root) else { return false };
    let covers = |key| entries(lookup(&manifest, &["workspace", key])).any(|path| dir.starts_with(root.join(path)));
    manifest.contains_key("workspace") && (covers("members") || !covers("exclude"))
}

fn has_profile(manifest: &DocumentMut) -> bool {
    lookup(manifest, &["profile", PROFILE]).is_some()
}

/// Whether the workspace's SDK is jobq's to update, as opposed to one from a registry or another directory.
fn uses_sdk_copy(manifest: &DocumentMut) -> bool {
    let path = lookup(manifest, &["workspace", "dependencies", RUST_SDK, "path"]).and_then(Item::as_str);
    path == Some(RUST_SDK)
}

/// Also excludes the packages `strangers`. Returns `None` if a key has a type that Cargo would refuse.
fn add_to_manifest(manifest: &mut DocumentMut, member: &str, kind: Kind, strangers: &[String]) -> Option<()> {
    let is_package = manifest.contains_key("package");
    let is_new = !manifest.contains_key("workspace");
    let workspace = table_in(manifest.as_table_mut(), "workspace")?;
    if is_new && !is_package {
        workspace.insert("resolver", value("3"));
    }
    add_to_list(workspace, "members", member)?;
    for stranger in strangers {
        add_to_list(workspace, "exclude", stranger)?;
    }
    if kind == Kind::Program {
        return Some(());
    }

    // Without this list, `cargo test` would test only the root package. A program in it would break `cargo run`.
    if is_new && is_package {
        add_to_list(workspace, "default-members", ".")?;
    }
    if workspace.contains_key("default-members") {
        add_to_list(workspace, "default-members", member)?;
    }
    if !table_in(workspace, "dependencies")?.contains_key(RUST_SDK) {
        add_to_list(workspace, "exclude", RUST_SDK)?;
        table_in(workspace, "dependencies")?.insert(RUST_SDK, value(InlineTable::from_iter([("path", RUST_SDK)])));
    }
    Some(())
}

/// Returns the table `key` of `parent`, and creates it if it is missing.
fn table_in<'a>(parent: &'a mut dyn TableLike, key: &str) -> Option<&'a mut dyn TableLike> {
    if !parent.contains_key(key) {
        parent.insert(key, Item::Table(Table::new()));
    }
    parent.get_mut(key)?.as_table_like_mut()
}

/// Adds `path` to the list `key`, unless the list already has it or a glob for its whole directory.
fn add_to_list(table: &mut dyn TableLike, key: &str, path: &str) -> Option<()> {
    if lists(table.get(key), path) || lists(table.get(key), &glob_for(path)) {
        return Some(());
    }
    let list = table.entry(key).or_insert(value(Array::new())).as_array_mut()?;
    // In a list with one entry per line, the new one gets a line too.
    let indent = list.iter().last().and_then(|last| last.decor().prefix()?.as_str()?.rsplit_once('\n'));
    match indent.map(|(_, indent)| format!("\n{indent}")) {
        Some(prefix) => list.push_formatted(toml_edit::Value::from(path).decorated(prefix, "")),
        None => list.push(path),
    }
    Some(())
}

fn lookup<'a>(manifest: &'a DocumentMut, keys: &[&str]) -> Option<&'a Item> {
    keys.iter().try_fold(manifest.as_item(), |item, key| item.get(key))
}

fn entries(list: Option<&Item>) -> impl Iterator<Item = &str> {
    list.and_then(Item::as_array).into_iter().flatten().filter_map(|entry| entry.as_str())
}

fn lists(list: Option<&Item>, text: &str) -> bool {
    entries(list).any(|entry| entry == text)
}

/// Returns the glob for `path` and everything beside it, such as `jobs/*`.
fn glob_for(path: &str) -> String {
    Path::new(path).with_file_name("*").display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_handlers(manifest: &str, members: &[&str]) -> String {
        let mut manifest: DocumentMut = manifest.parse().unwrap();
        for member in members {
            add_to_manifest(&mut manifest, member, Kind::Handler, &[]).unwrap();
        }
        manifest.to_string()
    }

    #[test]
    fn a_package_becomes_a_workspace_whose_handlers_are_tested_by_default() {
        let expected = r#"[package]
name = "shop" # ours

[workspace]
members = ["jobs/a", "jobs/b"]
default-members = [".", "jobs/a", "jobs/b"]
exclude = ["jobq-guest"]

[workspace.dependencies]
jobq-guest = { path = "jobq-guest" }
"#;
        assert_eq!(with_handlers("[package]\nname = \"shop\" # ours\n", &["jobs/a", "jobs/b"]), expected);
    }

    #[test]
    fn a_workspace_keeps_its_layout_its_globs_and_its_own_sdk() {
        let manifest = |members: &str| {
            format!(
                "[workspace]\nmembers = [\n    \"jobs/*\",\n{members}]\n[workspace.dependencies]\njobq-guest = \"1\"\n"
            )
        };
        assert_eq!(with_handlers(&manifest(""), &["jobs/a", "other/b"]), manifest("    \"other/b\",\n"));
    }
}
