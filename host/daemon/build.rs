//! Embeds the dashboard bundle, gzipped as browsers receive it. Without the bundle, the daemon has no dashboard.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use flate2::Compression;
use flate2::write::GzEncoder;
use walkdir::WalkDir;

const BUNDLE: &str = "embedded/dashboard";

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo::rerun-if-changed={BUNDLE}");
    let out = PathBuf::from(env::var("OUT_DIR")?);
    let mut entries = String::new();
    if Path::new(BUNDLE).is_dir() {
        for (number, entry) in WalkDir::new(BUNDLE).sort_by_file_name().into_iter().enumerate() {
            let file = entry?.into_path();
            if file.is_file() {
                let compressed = out.join(format!("{number}.gz"));
                compress(&file, &compressed)?;
                entries += &format!("({:?}, include_bytes!({compressed:?})),\n", file.strip_prefix(BUNDLE)?);
            }
        }
    }
    Ok(fs::write(out.join("dashboard.rs"), format!("&[{entries}]"))?)
}

fn compress(from: &Path, to: &Path) -> io::Result<()> {
    let mut encoder = GzEncoder::new(fs::File::create(to)?, Compression::best());
    io::copy(&mut fs::File::open(from)?, &mut encoder)?;
    encoder.finish()?;
    Ok(())
}
