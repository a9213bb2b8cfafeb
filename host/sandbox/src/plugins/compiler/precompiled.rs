//! Native code for the script engines. The release packages embed it so that the first job doesn't wait for an engine
//! to compile.
//!
//! An archive is a line of JSON with an [`Entry`] for each engine, followed by their code in the same order.

use std::io::{self, BufRead, BufReader, Read};

use brotli_decompressor::Decompressor;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::load::capacity::Capacity;
use crate::load::compile::{Rules, precompile};
use crate::script::language::LANGUAGES;
use crate::{CodeSettings, UnknownImports};

/// The settings of a job type with the default limits. With any others, the engine is compiled as usual.
const DEFAULT_SETTINGS: CodeSettings =
    CodeSettings { counts_fuel: true, has_extensions: true, memory_reservation: None };

/// Native code that is embedded in the executable. [`compile_as_child`](crate::plugins::compile_as_child) uses it
/// instead of compiling a script engine. The default value contains no code.
#[derive(Clone, Copy, Default)]
pub struct Precompiled(Option<&'static [u8]>);

#[derive(Serialize, Deserialize)]
struct Entry {
    /// The SHA-256 of the component.
    digest: [u8; 32],
    settings: CodeSettings,
    /// The size of the code in bytes.
    len: u64,
}

impl Precompiled {
    /// Compiles every engine for the oldest processors of `target`, a triple such as `x86_64-unknown-linux-gnu`, and
    /// returns the uncompressed archive.
    ///
    /// # Errors
    ///
    /// Fails if an engine is missing, or this program can't compile for `target`.
    pub fn create_archive(target: &str) -> wasmtime::Result<Vec<u8>> {
        let compiler = DEFAULT_SETTINGS.baseline_compiler(target)?;
        let rules = Rules {
            unknown_imports: UnknownImports::Refuse,
            export: None,
            is_of_tenant: false,
            capacity: Capacity::UNLIMITED,
        };
        let mut compiled = Vec::new();
        for language in &LANGUAGES {
            let component = language.read_engine()?;
            let code = precompile(&compiler, &component, &rules)?;
            compiled.push((component, code));
        }
        Ok(archive(&compiled)?)
    }

    /// Wraps the output of [`create_archive`](Self::create_archive), compressed with Brotli.
    ///
    /// The archive must have been created by the same version of this crate. It must also be embedded in the
    /// executable, because the native code in it runs without being authenticated.
    pub const fn from_compressed_archive(archive: &'static [u8]) -> Self {
        Self(Some(archive))
    }

    /// Returns the code that compiling `component` with `settings` would produce, if the archive has it.
    pub(super) fn code(self, component: &[u8], settings: &CodeSettings) -> io::Result<Option<Vec<u8>>> {
        match self.0 {
            Some(archive) => find(BufReader::new(Decompressor::new(archive, 64 << 10)), component, settings),
            None => Ok(None),
        }
    }
}

/// Returns an archive of components' code. Each pair is a component and its code.
fn archive(compiled: &[(Vec<u8>, Vec<u8>)]) -> serde_json::Result<Vec<u8>> {
    let mut entries = Vec::new();
    for (component, code) in compiled {
        let digest = Sha256::digest(component).into();
        entries.push(Entry { digest, settings: DEFAULT_SETTINGS, len: code.len() as u64 });
    }

    let mut archive = serde_json::to_vec(&entries)?;
    archive.push(b'\n');
    for (_, code) in compiled {
        archive.extend(code);
    }
    Ok(archive)
}

fn find(mut archive: impl BufRead, component: &[u8], settings: &CodeSettings) -> io::Result<Option<Vec<u8>>> {
    let mut line = String::new();
    archive.read_line(&mut line)?;
    let entries: Vec<Entry> = serde_json::from_str(&line)?;

    let digest: [u8; 32] = Sha256::digest(component).into();
    let position = entries.iter().position(|entry| entry.digest == digest && entry.settings == *settings);
    let Some(position) = position else { return Ok(None) };

    let offset = entries[..position].iter().map(|entry| entry.len).sum();
    io::copy(&mut archive.by_ref().take(offset), &mut io::sink())?;
    let mut code = vec![0; usize::try_from(entries[position].len).map_err(io::Error::other)?];
    archive.read_exact(&mut code)?;
    Ok(Some(code))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Limits, Sandbox, SandboxOptions};

    #[test]
    fn code_is_found_only_for_the_same_component_and_settings() {
        let compiled = [(b"one".to_vec(), b"first\ncode".to_vec()), (b"two".to_vec(), b"second".to_vec())];
        let archive = archive(&compiled).unwrap();
        let code = |component: &[u8], settings| find(archive.as_slice(), component, settings).unwrap();
        assert_eq!(code(b"one", &DEFAULT_SETTINGS).unwrap(), b"first\ncode");
        assert_eq!(code(b"two", &DEFAULT_SETTINGS).unwrap(), b"second");
        assert_eq!(code(b"three", &DEFAULT_SETTINGS), None);

        let without_fuel = CodeSettings { counts_fuel: false, ..DEFAULT_SETTINGS };
        assert_eq!(code(b"one", &without_fuel), None);
    }

    #[test]
    fn the_archive_is_for_a_default_sandbox() {
        let sandbox = Sandbox::new(SandboxOptions::default()).unwrap();
        assert_eq!(*sandbox.code_settings(Limits::default().metering()).unwrap(), DEFAULT_SETTINGS);
    }
}
