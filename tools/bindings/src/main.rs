//! bindings WIT_DIR GUEST_SDK_DIR
//!
//! Generates the SDKs' code for the world `job-handler`: bindings in C, bindings in Go, and for Go the
//! `component-type` section by which jobq knows what a core module is made for. Go's world also has parts of WASI.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use wit_bindgen_core::{Files, WorldGenerator};
use wit_component::StringEncoding;
use wit_parser::{Resolve, WorldId};

const WORLD: &str = "job-handler";

/// The directory of the world for Go.
const GO_WIT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/go-world");

/// What to replace in wit-bindgen's Go code. Its packages and its library are in the SDK, and `main` is the user's.
const GO_EDITS: [(&str, &str); 4] = [
    ("\"wit_component/", "\"plugin.local/jobq/bindings/"),
    ("\"go.bytecodealliance.org/pkg/", "\"plugin.local/jobq/bindings/"),
    ("\npackage main\n", "\npackage wit_exports\n"),
    ("// Unused, but present to make the compiler happy\nfunc main() {}", ""),
];

/// Hides a file from native builds of the user's module.
const GO_CONSTRAINT: &str = "//go:build wasip1";

fn main() -> Result<()> {
    let args: Vec<PathBuf> = std::env::args_os().skip(1).map(PathBuf::from).collect();
    let [wit, sdks] = &args[..] else {
        bail!("usage: bindings WIT_DIR GUEST_SDK_DIR");
    };
    let mut resolve = Resolve::default();
    let (package, _) = resolve.push_path(wit)?;
    let world = resolve.select_world(&[package], Some(WORLD))?;

    let c = generate(wit_bindgen_c::Opts::default().build(), &resolve, world)?;
    for (name, content) in c.iter() {
        write(&sdks.join("c/sdk/gen").join(name), content)?;
    }

    let (package, _) = resolve.push_path(GO_WIT)?;
    let world = resolve.select_world(&[package], Some(WORLD))?;
    let go = sdks.join("go/sdk/bindings");
    // tools/bindings.sh formats the files, with the pinned version of Go.
    let options = wit_bindgen_go::Opts { format: wit_bindgen_go::Format::False, ..Default::default() };
    for (name, content) in generate(options.build(), &resolve, world)?.iter() {
        if name.ends_with(".go") || name.ends_with(".s") {
            let mut text = std::str::from_utf8(content)?.to_owned();
            for (from, to) in GO_EDITS {
                text = text.replace(from, to);
            }
            let name = if name == "wit_exports.go" { "wit_exports/wit_exports.go" } else { name };
            write(&go.join(name), format!("{GO_CONSTRAINT}\n\n{}", group_imports(&text)).as_bytes())?;
        }
    }
    write(&go.join("build/component-type.section"), &section(&resolve, world)?)
}

/// Gives the SDK's imports their own group. gofmt sorts each group, and their paths differ in every user's module.
fn group_imports(source: &str) -> String {
    let Some((head, rest)) = source.split_once("import (") else { return source.to_owned() };
    let Some((imports, tail)) = rest.split_once(')') else { return source.to_owned() };
    let (own, standard): (Vec<&str>, Vec<&str>) = imports.lines().partition(|line| line.contains("plugin.local/"));
    format!("{head}import (\n{}\n\n{}\n){tail}", standard.join("\n"), own.join("\n"))
}

fn generate(mut generator: Box<dyn WorldGenerator>, resolve: &Resolve, world: WorldId) -> Result<Files> {
    let mut files = Files::default();
    generator.generate(&mut resolve.clone(), world, &mut files)?;
    Ok(files)
}

/// The content of a custom section: its name with the length in front, then the description of the world.
fn section(resolve: &Resolve, world: WorldId) -> Result<Vec<u8>> {
    let name = format!("component-type:{WORLD}");
    let mut content = vec![u8::try_from(name.len())?];
    content.extend(name.as_bytes());
    content.extend(wit_component::metadata::encode(resolve, world, StringEncoding::UTF8, None, false)?);
    Ok(content)
}

fn write(path: &Path, content: &[u8]) -> Result<()> {
    let dir = path.parent().context("a file lies in a directory")?;
    fs::create_dir_all(dir)
        .and_then(|()| fs::write(path, content))
        .with_context(|| format!("failed to write `{}`", path.display()))
}
