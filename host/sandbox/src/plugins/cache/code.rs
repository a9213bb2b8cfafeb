//! Native code that may be run, because this installation compiled it.

use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::os::fd::AsRawFd;

use wasmtime::Engine;
use wasmtime::component::Component;

use super::key::{CacheKey, TAG_LEN};
use crate::sys;
use crate::{LoadError, Metering, Sandbox};

/// The version of an entry's layout and tag. It is part of the file name, so that an entry in another format is left to
/// eviction instead of being reported as damaged.
pub(super) const ENTRY_FORMAT: u32 = 2;

/// A file with the output of wasmtime's compiler. It was written by this process or its compiler process, or is an
/// entry of the cache with a valid tag.
///
/// An entry is the code followed by its tag. wasmtime ignores the tag, because no section of the code covers it.
#[derive(Debug)]
pub(crate) struct Compiled(File);

impl Compiled {
    /// Creates a file without a name, for a compiler's output.
    pub(crate) fn empty_file() -> io::Result<File> {
        sys::anonymous_file()
    }

    /// Wraps an [`empty_file`](Self::empty_file) to which a compiler has written its output.
    pub(crate) const fn from_compiler(output: File) -> Self {
        Self(output)
    }

    /// Wraps the cache entry `name`. Fails unless its tag was made with `key`.
    pub(super) fn from_entry(mut file: File, name: &str, key: &CacheKey) -> io::Result<Self> {
        let code_len = file.metadata()?.len().saturating_sub(TAG_LEN as u64);
        let sum = hash((&file).take(code_len))?;
        let mut tag = [0; TAG_LEN];
        file.read_exact(&mut tag)?;
        if !key.verifies(name, sum.as_bytes(), &tag) {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "it is damaged, or was compiled elsewhere"));
        }
        Ok(Self(file))
    }

    /// Returns the size of the file, in bytes.
    pub(crate) fn size(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    /// Returns the size of the cache entry that [`write_entry`](Self::write_entry) would write, in bytes.
    pub(super) fn entry_len(&self) -> io::Result<u64> {
        Ok(self.size()? + TAG_LEN as u64)
    }

    /// Writes the code and its tag to `entry`, which becomes the cache entry `name`.
    pub(super) fn write_entry(&mut self, entry: &mut File, name: &str, key: &CacheKey) -> io::Result<()> {
        self.0.rewind()?;
        let sum = hash(&self.0)?;
        self.0.rewind()?;
        io::copy(&mut self.0, entry)?;
        entry.write_all(&key.sign(name, sum.as_bytes()))
    }

    /// Loads the code. It is mapped from its file if possible, and otherwise copied, as on a file system that is
    /// mounted `noexec`.
    ///
    /// # Errors
    ///
    /// Fails if the sandbox can't run the code. Cached code may have been checked against higher limits, so this then
    /// checks `wasm`, the file that it was compiled from, to find the reason.
    pub(crate) fn load(&mut self, sandbox: &Sandbox, metering: Metering, wasm: &[u8]) -> Result<Component, LoadError> {
        let engine = sandbox.engine(metering)?;
        self.load_mapped(engine).or_else(|_| self.load_copied(engine)).or_else(|error| {
            sandbox.capacity().check_initial_sizes(wasm)?;
            Err(LoadError::from_wasmtime(error))
        })
    }

    /// Maps the open file itself, because by now its name may belong to a file that wasn't checked.
    #[expect(unsafe_code, reason = "wasmtime cannot verify that bytes are its own code")]
    pub(crate) fn load_mapped(&self, engine: &Engine) -> wasmtime::Result<Component> {
        // SAFETY: the file holds the output of `precompile_component`; see the type's documentation. It doesn't change
        // while it is mapped: it has no name, or is in a directory that only this user can write to, and jobq replaces
        // entries only by renaming. wasmtime itself refuses code of another engine or version.
        unsafe { Component::deserialize_file(engine, format!("/dev/fd/{}", self.0.as_raw_fd())) }
    }

    #[expect(unsafe_code, reason = "wasmtime cannot verify that bytes are its own code")]
    fn load_copied(&mut self, engine: &Engine) -> wasmtime::Result<Component> {
        let mut bytes = Vec::new();
        self.0.rewind()?;
        self.0.read_to_end(&mut bytes)?;
        // SAFETY: as in `load_mapped`.
        unsafe { Component::deserialize(engine, &bytes) }
    }

    pub(crate) fn into_file(self) -> File {
        self.0
    }
}

/// Hashes code with BLAKE3. Every process that loads a script checks up to 100 MiB, which would take SHA-256 most of a
/// second on a processor without SHA instructions.
fn hash(code: impl Read) -> io::Result<blake3::Hash> {
    Ok(blake3::Hasher::new().update_reader(code)?.finalize())
}
