//! Embeds the templates of `jobq plugin new`, with the contract and the SDKs that they include.
//!
//! A published crate can't read files outside its directory, so `embedded/` holds symbolic links, which Cargo resolves
//! when it packages the crate. The Rust SDK is linked in parts, to leave out its `target/`. Its manifest is linked as
//! `Cargo.toml.in`, because Cargo doesn't package a directory that contains a `Cargo.toml`.

use std::path::Path;
use std::{env, fs};

use walkdir::WalkDir;

const ROOT: &str = "embedded/project";

/// Build output that is never embedded.
const IGNORED: [&str; 4] = ["target", "node_modules", "__pycache__", ".zig-cache"];

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo::rerun-if-changed={ROOT}");
    let mut entries = String::new();
    let tree = WalkDir::new(ROOT).follow_links(true).sort_by_file_name().into_iter();
    for entry in tree.filter_entry(|entry| IGNORED.iter().all(|ignored| entry.file_name() != *ignored)) {
        let file = entry?.into_path();
        if file.is_file() {
            let content = format!(r#"include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/", {file:?}))"#);
            entries += &format!("({:?}, {content}),\n", file.strip_prefix(ROOT)?);
        }
    }

    let out_dir = env::var("OUT_DIR")?;
    fs::write(Path::new(&out_dir).join("embedded.rs"), format!("&[{entries}]"))?;
    Ok(())
}
