//! A file that has no name until it is complete, so that a crash while writing it leaves nothing behind. All calls
//! block.

use std::fs::File;
use std::io::{self, Seek};
use std::os::fd::OwnedFd;

use rustix::fs::{AtFlags, Mode, OFlags, mkdirat, openat, renameat, unlinkat};
use rustix::io::Errno;

use crate::command::path::Destination;
use crate::imports::files::path::open_subdir;
use crate::sys;

/// The mode of new files, before the umask.
const FILE_MODE: Mode = Mode::from_raw_mode(0o666);

/// The mode of new directories, before the umask.
const DIR_MODE: Mode = Mode::from_raw_mode(0o777);

pub(super) struct StagedFile {
    pub(super) file: File,
    /// The destination's deepest existing ancestor.
    dir: OwnedFd,
    /// The directories below `dir` that don't exist yet. [`publish`](Self::publish) creates them.
    pub(super) missing: Vec<String>,
    name: String,
}

impl StagedFile {
    /// Creates the file. Symbolic links inside the grant aren't followed, because a guest may have planted them.
    pub(super) fn create(destination: &Destination) -> io::Result<Self> {
        let mut dir = OwnedFd::from(File::open(&destination.grant.host)?);
        let mut missing = destination.parents.as_slice();
        while let [name, below @ ..] = missing {
            match open_subdir(&dir, name) {
                Ok(subdir) => {
                    dir = subdir;
                    missing = below;
                }
                Err(Errno::NOENT) => break,
                Err(error) => return Err(error.into()),
            }
        }

        let file = sys::create_linkable(&dir, FILE_MODE).or_else(|_| create_unlinked(&dir))?;
        Ok(Self { file, dir, missing: missing.to_vec(), name: destination.name.clone() })
    }

    /// Links the file into place at its destination, replacing any previous file, and syncs the directory so that the
    /// new name survives a crash. The caller must already have synced the file's content.
    pub(super) fn publish(self) -> io::Result<()> {
        let Self { mut file, mut dir, missing, name } = self;
        for parent in &missing {
            match mkdirat(&dir, parent, DIR_MODE) {
                Ok(()) | Err(Errno::EXIST) => sync_dir(&dir)?,
                Err(error) => return Err(error.into()),
            }
            dir = open_subdir(&dir, parent)?;
        }

        // A link can't replace an existing file, so the file gets a temporary name first and is then renamed.
        let temporary = temporary_name()?;
        if let Err(error) = link_and_rename(&mut file, &dir, &temporary, &name) {
            _ = unlinkat(&dir, &temporary, AtFlags::empty());
            return Err(error);
        }
        sync_dir(&dir)
    }
}

/// Links `file` into `dir` as `temporary`, or copies it there if it can't be linked, and renames it to `name`.
fn link_and_rename(file: &mut File, dir: &OwnedFd, temporary: &str, name: &str) -> io::Result<()> {
    if sys::link_open_file(file, dir, temporary).is_err() {
        copy(file, create_new(dir, temporary)?)?;
    }
    Ok(renameat(dir, temporary, dir, name)?)
}

fn sync_dir(dir: &OwnedFd) -> io::Result<()> {
    // Unlike `fsync`, `sync_all` flushes the drive's cache on macOS too.
    let Err(error) = File::from(dir.try_clone()?).sync_all() else { return Ok(()) };
    match Errno::from_io_error(&error) {
        // Some file systems can't sync a directory.
        Some(Errno::INVAL | Errno::NOTSUP) => Ok(()),
        _ => Err(error),
    }
}

fn create_unlinked(dir: &OwnedFd) -> io::Result<File> {
    let name = temporary_name()?;
    let file = create_new(dir, &name)?;
    unlinkat(dir, &name, AtFlags::empty())?;
    Ok(file)
}

fn create_new(dir: &OwnedFd, name: &str) -> io::Result<File> {
    Ok(openat(dir, name, OFlags::CREATE | OFlags::EXCL | OFlags::RDWR | OFlags::CLOEXEC, FILE_MODE)?.into())
}

fn copy(from: &mut File, mut to: File) -> io::Result<()> {
    from.rewind()?;
    io::copy(from, &mut to)?;
    to.sync_all()
}

fn temporary_name() -> io::Result<String> {
    let random = getrandom::u64().map_err(|error| io::Error::other(error.to_string()))?;
    Ok(format!(".jobq-{random:016x}.part"))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::Write;

    use super::*;
    use crate::grants::DirGrant;

    #[test]
    fn a_file_that_cannot_be_linked_is_copied() {
        let dir = tempfile::tempdir().unwrap();
        let grant = DirGrant { host: dir.path().to_owned(), guest: "/out".to_owned(), write: true };
        let mut staged = StagedFile::create(&Destination { grant, parents: Vec::new(), name: "a".to_owned() }).unwrap();
        staged.file = create_unlinked(&staged.dir).unwrap();
        staged.file.write_all(b"content").unwrap();
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
        staged.publish().unwrap();
        assert_eq!(fs::read(dir.path().join("a")).unwrap(), b"content");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
