//! The languages in which scripts can be written.

use std::fmt;
use std::io::{self, Read};

use brotli_decompressor::Decompressor;
use sha2::{Digest, Sha256};

/// Every language that has an engine.
pub(crate) static LANGUAGES: [Language; 1] = [Language {
    name: "JavaScript",
    extensions: &["js", "ts"],
    engine: include_bytes!("../../engines/javascript.wasm.br"),
    // Many libraries choose between their development and production builds while they are imported.
    visible_variables: &["NODE_ENV"],
}];

/// A language, and the engine that runs its scripts.
pub struct Language {
    /// The language's name, such as `JavaScript`.
    pub name: &'static str,
    /// The file extensions of its scripts, without the dot.
    pub(crate) extensions: &'static [&'static str],
    /// The engine's component, compressed with Brotli.
    engine: &'static [u8],
    /// The variables of `env` whose values top-level code may read while the script is loaded.
    pub(crate) visible_variables: &'static [&'static str],
}

impl Language {
    /// Returns the language of the file with this name, or `None` if it isn't a script.
    pub fn of(file: &str) -> Option<&'static Self> {
        let (_, extension) = file.rsplit_once('.')?;
        LANGUAGES.iter().find(|language| language.extensions.contains(&extension))
    }

    /// Returns the SHA-256 of the compressed engine, which identifies its code in the cache.
    pub(crate) fn engine_digest(&self) -> [u8; 32] {
        Sha256::digest(self.engine).into()
    }

    pub(crate) fn decompress_engine(&self) -> io::Result<Vec<u8>> {
        let mut component = Vec::new();
        Decompressor::new(self.engine, 64 << 10).read_to_end(&mut component)?;
        Ok(component)
    }
}

impl fmt::Debug for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}
