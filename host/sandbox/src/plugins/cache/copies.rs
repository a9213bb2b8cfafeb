//! Copies of plugin files in the cache, by digest, so that an earlier version can be loaded after its file was
//! replaced.
//!
//! Copies are evicted like compiled code: when they haven't been used for a long time, or when the cache is full.

use std::{fs, io};

use sha2::{Digest as _, Sha256};

use super::{Cache, copy_path, replace};
use crate::plugins::admission::Digest;

impl Cache {
    /// Stores a copy of a plugin file, unless an intact copy exists. A restarted daemon needs the copy to roll back to
    /// this version.
    pub(crate) fn keep_copy(&self, digest: Digest, bytes: &[u8]) {
        let Some(dir) = self.dir() else { return };
        if self.read_copy(digest).is_ok() {
            return;
        }
        let digest = hex::encode(digest);
        if let Err(error) = replace(dir, &copy_path(dir, &digest), &mut &*bytes) {
            tracing::warn!(
                "cannot keep a copy of plugin version {}, so a rollback to it will not be possible after a restart: \
                 {error}",
                &digest[..12]
            );
        }
    }

    /// Reads the copy of the plugin file with this SHA-256.
    ///
    /// # Errors
    ///
    /// Fails if there is no copy, or if the copy is damaged.
    pub(crate) fn read_copy(&self, digest: Digest) -> io::Result<Vec<u8>> {
        let dir = self.dir().ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, "there is no cache"))?;
        let bytes = fs::read(copy_path(dir, &hex::encode(digest)))?;
        if Sha256::digest(&bytes)[..] != digest {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "it is damaged"));
        }
        Ok(bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_is_read_unless_it_is_damaged_and_then_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let cache = Cache::open(dir.path());
        let digest: Digest = Sha256::digest(b"a plugin").into();
        assert!(cache.read_copy(digest).is_err());
        cache.keep_copy(digest, b"a plugin");
        assert_eq!(cache.read_copy(digest).unwrap(), b"a plugin");
        fs::write(copy_path(dir.path(), &hex::encode(digest)), b"a plug").unwrap();
        let error = cache.read_copy(digest).unwrap_err().to_string();
        assert_eq!(error, "it is damaged");
        cache.keep_copy(digest, b"a plugin");
        assert!(cache.read_copy(digest).is_ok());
    }
}
