//! Copies of plugin files in the cache, by digest, so that an earlier version can be loaded after its file was
//! replaced.
//!
//! Copies are evicted like compiled code: when they haven't been used for a long time, or when the cache is full.

use std::fs::File;
use std::io::{self, Read, Write};

use sha2::{Digest as _, Sha256};

use super::Cache;
use super::files::{COPY, mark_in_use, open_regular};
use crate::plugins::admission::Digest;
use crate::plugins::file::MAX_FILE;
use crate::plugins::names::{WASM, extensions};

impl Cache {
    /// Stores a copy of a plugin file, unless an intact copy exists. A restarted daemon needs the copy to roll back to
    /// this version. The copy isn't evicted until the returned file is closed.
    pub(crate) fn keep_copy(&self, digest: Digest, extension: &str, bytes: &[u8]) -> Option<File> {
        let name = copy_file(digest, extension);
        let dir = self.dir.as_ref()?;
        if let Ok(file) = self.open_copy(&name)
            && has_digest(&file, digest)
        {
            return Some(file);
        }
        match self.add(dir, &name, bytes.len() as u64, |copy| copy.write_all(bytes)) {
            Ok(file) => Some(file),
            Err(error) => {
                tracing::warn!(
                    "cannot keep a copy of plugin version {}, so a rollback to it will not be possible after a \
                     restart: {error}",
                    hex::encode(&digest[..6])
                );
                None
            }
        }
    }

    /// Reads the copy of the plugin file with this SHA-256. Returns the extension of the file, and its content.
    ///
    /// # Errors
    ///
    /// Fails if there is no copy, or if the copy is damaged.
    pub(crate) fn read_copy(&self, digest: Digest) -> io::Result<(&'static str, Vec<u8>)> {
        let exists = |extension: &&str| self.open_copy(&copy_file(digest, extension)).is_ok();
        let extension = extensions().find(exists).unwrap_or(WASM);
        let name = copy_file(digest, extension);

        let mut bytes = Vec::new();
        let file = self.open_copy(&name).or_else(|error| match &self.options.former_dir {
            Some(dir) => open_regular(&dir.join(&name)).map_err(|_| error),
            None => Err(error),
        })?;
        file.take(MAX_FILE).read_to_end(&mut bytes)?;
        if Sha256::digest(&bytes)[..] != digest {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "it is damaged"));
        }
        Ok((extension, bytes))
    }

    fn open_copy(&self, name: &str) -> io::Result<File> {
        let dir = self.dir.as_ref().ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, "there is no cache"))?;
        let file = open_regular(&dir.join(name))?;
        mark_in_use(&file);
        Ok(file)
    }
}

/// Returns the name of a copy. That of a script includes its extension, which says how to parse it.
fn copy_file(digest: Digest, extension: &str) -> String {
    let digest = hex::encode(digest);
    if extension == WASM { format!("{digest}.{COPY}") } else { format!("{digest}.{extension}.{COPY}") }
}

fn has_digest(file: &File, digest: Digest) -> bool {
    let mut sum = Sha256::new();
    io::copy(&mut file.take(MAX_FILE), &mut sum).is_ok() && sum.finalize()[..] == digest
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plugins::CacheOptions;

    #[test]
    fn a_copy_is_read_unless_it_is_damaged_and_then_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let cache = Cache::open(&CacheOptions::new(dir.path(), None));
        let digest: Digest = Sha256::digest(b"a plugin").into();
        assert!(cache.read_copy(digest).is_err());
        cache.keep_copy(digest, "ts", b"a plugin");
        assert_eq!(cache.read_copy(digest).unwrap(), ("ts", b"a plugin".to_vec()));
        std::fs::write(dir.path().join(copy_file(digest, "ts")), b"a plug").unwrap();
        let error = cache.read_copy(digest).unwrap_err().to_string();
        assert_eq!(error, "it is damaged");
        cache.keep_copy(digest, "ts", b"a plugin");
        assert!(cache.read_copy(digest).is_ok());
    }
}
