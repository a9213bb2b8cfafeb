//! Embeds the templates of `jobq plugin new`, with the contract and the SDKs that they include.

use std::path::Path;
use std::{env, fs};

use walkdir::WalkDir;

/// What `jobq plugin new` copies from, relative to the repository root.
///
/// The Rust SDK is listed in parts because Cargo watches directories recursively, which would include its `target/`.
const EMBEDDED: &[&str] = &[
    "wit",
    "guest-sdk/c",
    "guest-sdk/go",
    "guest-sdk/js",
    "guest-sdk/python",
    "guest-sdk/ts",
    "guest-sdk/zig",
    "guest-sdk/rust/program",
    "guest-sdk/rust/template",
    "guest-sdk/rust/sdk/Cargo.toml",
    "guest-sdk/rust/sdk/README.md",
    "guest-sdk/rust/sdk/LICENSE-APACHE",
    "guest-sdk/rust/sdk/LICENSE-MIT",
    "guest-sdk/rust/sdk/examples",
    "guest-sdk/rust/sdk/src",
    "guest-sdk/rust/sdk/wit",
];

/// Build output that is never embedded.
const IGNORED: [&str; 4] = ["target", "node_modules", "__pycache__", ".zig-cache"];

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut entries = String::new();
    for part in EMBEDDED {
        println!("cargo::rerun-if-changed=../../{part}");
        let tree = WalkDir::new(format!("../../{part}")).sort_by_file_name().into_iter();
        for entry in tree.filter_entry(|entry| IGNORED.iter().all(|ignored| entry.file_name() != *ignored)) {
            let file = entry?.into_path();
            if file.is_file() {
                let content = format!(r#"include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/", {file:?}))"#);
                entries += &format!("({:?}, {content}),\n", file.strip_prefix("../..")?);
            }
        }
    }
    Ok(fs::write(Path::new(&env::var("OUT_DIR")?).join("embedded.rs"), format!("&[{entries}]"))?)
}
