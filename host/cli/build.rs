//! Embeds the templates of `jobq plugin new`, with the contract and the SDKs that they include, and the sources of
//! the bundlers and the Python engine.
//!
//! A published crate can't read files outside its directory, so `embedded/` holds symbolic links, which Cargo resolves
//! when it packages the crate. The Rust SDK is linked in parts, to leave out its `target/`. Its manifest is linked as
//! `Cargo.toml.in`, because Cargo doesn't package a directory that contains a `Cargo.toml`.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::{env, fs};

use walkdir::WalkDir;

const ROOT: &str = "embedded/project";

/// Build output that is never embedded.
const IGNORED: [&str; 4] = ["target", "node_modules", "__pycache__", ".zig-cache"];

/// The embedded files that the Python engine is built from.
const ENGINE_SOURCES: [&str; 6] = [
    "guest-sdk/engine.wit",
    "guest-sdk/memory.wat",
    "guest-sdk/modes.wit",
    "guest-sdk/python/engine/",
    "guest-sdk/python/sdk/",
    "wit/",
];

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo::rerun-if-changed={ROOT}");
    let mut entries = String::new();
    let mut fingerprint = DefaultHasher::new();
    let tree = WalkDir::new(ROOT).follow_links(true).sort_by_file_name().into_iter();
    for entry in tree.filter_entry(|entry| IGNORED.iter().all(|ignored| entry.file_name() != *ignored)) {
        let file = entry?.into_path();
        if file.is_file() {
            let path = file.strip_prefix(ROOT)?;
            let content = format!(r#"include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/", {file:?}))"#);
            entries += &format!("({path:?}, {content}),\n");
            let is_documentation = path.extension().is_some_and(|extension| extension == "md");
            if ENGINE_SOURCES.iter().any(|dir| path.starts_with(dir)) && !is_documentation {
                (path, fs::read(&file)?).hash(&mut fingerprint);
            }
        }
    }

    println!("cargo::rustc-env=JOBQ_ENGINE_SOURCES={}", ENGINE_SOURCES.join(" "));
    println!("cargo::rustc-env=JOBQ_ENGINE_FINGERPRINT={:016x}", fingerprint.finish());

    let out_dir = env::var("OUT_DIR")?;
    fs::write(Path::new(&out_dir).join("embedded.rs"), format!("&[{entries}]"))?;
    Ok(())
}
