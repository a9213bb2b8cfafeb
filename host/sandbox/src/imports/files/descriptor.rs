//! The descriptors of `wasi:filesystem`: the granted directories, their contents, `/tmp`, and an empty root directory.
//!
//! For a path outside every directory that it was given, a guest's libc returns "no such file" without asking the host.
//! Giving the guest a root directory sends these calls to the host, which denies them and records the path for the
//! log. The root is only a handle with no directory behind it, and so is `/tmp` until the guest uses it.

use std::sync::Arc;

use wasmtime::component::{HasData, Resource};
use wasmtime_wasi::filesystem::{Descriptor, OpenMode, WasiFilesystemCtxView};
use wasmtime_wasi::p2::bindings::filesystem::preopens;
use wasmtime_wasi::p2::bindings::filesystem::types::{
    Advice, DescriptorFlags, DescriptorStat, DescriptorType, DirectoryEntry, DirectoryEntryStream, ErrorCode, Filesize,
    Host, HostDescriptor, HostDirectoryEntryStream, MetadataHashValue, NewTimestamp, OpenFlags, PathFlags,
};
use wasmtime_wasi::p2::{DynInputStream, DynOutputStream, FsError, FsResult};

use super::append::Appending;
use super::gate::FileGate;
use super::listing::Listing;
use super::open_dir::OpenDir;
use super::path::{MAX_DEPTH, MAX_LINK_DEPTH, is_too_long};
use super::position::{Direction, Place};
use super::streams::{FileReader, FileWriter, open_stream};
use super::tmp;
use crate::grants::DirGrant;
use crate::guest_path::is_dot;
use crate::limits::Limits;
use crate::limits::write::Charge;
use crate::output::denials::{Access, Denials, Ungranted};

/// The fixed handle that the guest gets for the empty root directory. wasmtime-wasi's own handles never get this high,
/// so they can't collide with it.
const ROOT: u32 = u32::MAX;

/// The handle that the guest gets for `/tmp`. It is fixed, because the directory isn't created until its first use.
pub(super) const TMP: u32 = u32::MAX - 1;

/// The file system of one guest.
pub(crate) struct Files<'a> {
    pub(crate) inner: WasiFilesystemCtxView<'a>,
    pub(crate) gate: &'a mut FileGate,
    pub(crate) dirs: &'a [DirGrant],
    pub(crate) denials: &'a mut Denials,
    /// The real handle behind [`TMP`], once there is one.
    pub(crate) tmp: &'a mut Option<u32>,
    pub(crate) job_type: &'a str,
    pub(crate) limits: &'a Limits,
}

/// Gives the linker access to [`Files`].
pub(crate) struct HasFiles;

impl HasData for HasFiles {
    type Data<'a> = Files<'a>;
}

pub(crate) type Fd = Resource<Descriptor>;

impl Files<'_> {
    fn check_not_root(&self, fd: &Fd, error: ErrorCode) -> FsResult<()> {
        if is_root(fd) { Err(error.into()) } else { Ok(()) }
    }

    /// Fails if `fd` is the root or `/tmp`, for calls that need a file. wasmtime-wasi refuses other directories itself.
    fn check_not_virtual(&self, fd: &Fd) -> FsResult<()> {
        if is_virtual(fd) { Err(ErrorCode::IsDirectory.into()) } else { Ok(()) }
    }

    /// Returns wasmtime-wasi's handle for `fd`. Creates `/tmp` on first use.
    pub(super) async fn real(&mut self, fd: Fd) -> FsResult<Fd> {
        match (fd.rep(), *self.tmp) {
            (TMP, Some(real)) => Ok(Resource::new_borrow(real)),
            (TMP, None) => {
                let dir = self.gate.create_tmp(self.job_type, self.limits).await.map_err(FsError::trap)?;
                let real = self.inner.table.push(Descriptor::Dir(dir))?.rep();
                Ok(Resource::new_borrow(*self.tmp.insert(real)))
            }
            _ => Ok(fd),
        }
    }

    /// Fails if `path` is too long, or has more than `max_depth` levels.
    pub(crate) fn check_size(&mut self, path: &str, max_depth: usize) -> FsResult<()> {
        if is_too_long(path.as_bytes(), max_depth) {
            self.denials.deny_long_path();
            return Err(ErrorCode::NameTooLong.into());
        }
        Ok(())
    }

    /// Returns the directory in which to look up `path`. Fails, and records a denial, if `path` is too long or too
    /// deep. It does the same if `fd` is the empty root, because the path is then outside every granted directory.
    pub(super) async fn dir_for(&mut self, access: Access, fd: Fd, path: &str) -> FsResult<Fd> {
        self.check_size(path, MAX_DEPTH)?;
        if is_root(&fd) {
            return Err(match self.denials.deny_path(access, path) {
                Ungranted::Missing => ErrorCode::NoEntry.into(),
                Ungranted::Denied => ErrorCode::Access.into(),
            });
        }
        self.real(fd).await
    }

    /// Returns `result`, after recording a denial if it says that the call wasn't permitted. `paths` are the call's
    /// paths, each with the guest's handle of its directory.
    pub(super) fn record_if_denied<T>(
        &mut self,
        access: Access,
        paths: &[(u32, &str)],
        result: FsResult<T>,
    ) -> FsResult<T> {
        let refused = |error: &FsError| matches!(error.downcast_ref(), Some(ErrorCode::NotPermitted));
        if result.as_ref().is_err_and(refused) {
            let paths: Vec<_> = paths.iter().filter_map(|(fd, path)| Some((self.gate.dir(*fd)?, *path))).collect();
            self.denials.deny_call(access, &paths);
        }
        result
    }

    /// Returns the size of the file at `path`, or `None` if there is none. Refuses special files, and files of unknown
    /// type.
    async fn size_before_open(&mut self, dir: u32, flags: PathFlags, path: &str) -> FsResult<Option<u64>> {
        let stat = self.gate.threads.scope(self.inner.stat_at(Resource::new_borrow(dir), flags, path.to_owned())).await;
        let DescriptorStat { type_, size, .. } = match stat {
            // Leave these cases to the open call, which either creates the file or reports its own error.
            Err(error) if matches!(error.downcast_ref(), Some(ErrorCode::NoEntry | ErrorCode::NotPermitted)) => {
                return Ok(None);
            }
            stat => stat?,
        };
        if !matches!(type_, DescriptorType::RegularFile | DescriptorType::Directory | DescriptorType::SymbolicLink) {
            self.denials.deny_special_file(path);
            return Err(ErrorCode::NotPermitted.into());
        }
        Ok(Some(size))
    }

    /// Records a file of `size` bytes that has been opened at `name` in `dir`, and locks it if it may be a database.
    async fn note_file(&mut self, dir: u32, name: &str, fd: &Fd, size: u64, how: OpenFlags) -> FsResult<()> {
        let Descriptor::File(file) = self.inner.table.get(fd)? else { return Ok(()) };
        let Some(path) = self.gate.dir(dir).map(|dir| dir.show(&self.denials.shown(name))) else { return Ok(()) };
        if self.gate.is_in_tmp(dir) {
            self.gate.opened_tmp_file(fd.rep(), Arc::clone(&file.file), path);
            return Ok(());
        }
        if how.contains(OpenFlags::TRUNCATE) && !self.gate.tmp_history.is_in_step() {
            self.gate.emptied.add(path.clone(), (dir, name.to_owned()));
        }
        let written = file.open_mode.contains(OpenMode::WRITE).then(|| path.clone());
        let may_be_database = !how.intersects(OpenFlags::TRUNCATE | OpenFlags::EXCLUSIVE);
        let lock =
            if may_be_database { self.gate.locks.take(file, path, size, &self.gate.threads).await? } else { None };
        self.gate.opened_granted_file(fd.rep(), written, lock);
        Ok(())
    }

    /// Opens a stream that writes at `offset`, or appends if it is `None`.
    fn writer(&mut self, fd: Fd, offset: Option<Filesize>) -> FsResult<Resource<DynOutputStream>> {
        self.check_not_virtual(&fd)?;
        let meter = self.gate.meter(fd.rep());
        let is_device = self.gate.is_device(fd.rep());
        let appending = if offset.is_none() { self.gate.appending(fd.rep()) } else { None };
        let _token = appending.map(Appending::append).transpose().map_err(FsError::trap)?;
        let position = self.gate.new_stream(fd.rep(), Direction::Write, offset.map_or(Place::End, Place::Offset));
        let stream = match offset {
            Some(offset) => self.inner.write_via_stream(fd, offset),
            None => self.inner.append_via_stream(fd),
        };
        let inner = self.inner.table.delete(stream?)?;
        if meter.is_none() && !is_device {
            return Err(ErrorCode::NotPermitted.into());
        }
        let writer = FileWriter { inner, threads: self.gate.threads.clone(), meter, position, charge: None, _token };
        Ok(self.inner.table.push::<DynOutputStream>(Box::new(writer))?)
    }
}

/// Refunds `charge` if `result` is an error, and returns `result` unchanged. A new directory entry is charged against
/// `max_write` before it is created, so a call that fails to create the entry needs a refund.
fn refund_on_error<T>(charge: Option<Charge>, result: FsResult<T>) -> FsResult<T> {
    if result.is_err()
        && let Some(charge) = charge
    {
        charge.refund();
    }
    result
}

fn is_root(fd: &Fd) -> bool {
    fd.rep() == ROOT
}

fn is_virtual(fd: &Fd) -> bool {
    matches!(fd.rep(), ROOT | TMP)
}

impl preopens::Host for Files<'_> {
    fn get_directories(&mut self) -> wasmtime::Result<Vec<(Fd, String)>> {
        let mut directories = preopens::Host::get_directories(&mut self.inner)?;
        for guest in self.gate.builtin.paths() {
            directories.push((Resource::new_own(if guest == tmp::TMP { TMP } else { ROOT }), guest.to_owned()));
        }
        for (fd, guest) in &directories {
            self.gate.mounted(fd.rep(), OpenDir::mounted(guest, self.dirs));
        }
        Ok(directories)
    }
}

impl Host for Files<'_> {
    fn convert_error_code(&mut self, error: FsError) -> wasmtime::Result<ErrorCode> {
        self.inner.convert_error_code(error)
    }

    fn filesystem_error_code(&mut self, error: Resource<wasmtime::Error>) -> wasmtime::Result<Option<ErrorCode>> {
        self.inner.filesystem_error_code(error)
    }
}

impl HostDescriptor for Files<'_> {
    async fn advise(&mut self, fd: Fd, offset: Filesize, len: Filesize, advice: Advice) -> FsResult<()> {
        self.check_not_root(&fd, ErrorCode::BadDescriptor)?;
        let fd = self.real(fd).await?;
        self.gate.threads.scope(self.inner.advise(fd, offset, len, advice)).await
    }

    async fn sync_data(&mut self, fd: Fd) -> FsResult<()> {
        self.check_not_root(&fd, ErrorCode::NotPermitted)?;
        let fd = self.real(fd).await?;
        self.gate.threads.scope(self.inner.sync_data(fd)).await
    }

    async fn get_flags(&mut self, fd: Fd) -> FsResult<DescriptorFlags> {
        match fd.rep() {
            ROOT => Ok(DescriptorFlags::READ),
            TMP => Ok(DescriptorFlags::READ | DescriptorFlags::MUTATE_DIRECTORY),
            _ => self.gate.threads.scope(self.inner.get_flags(fd)).await,
        }
    }

    async fn get_type(&mut self, fd: Fd) -> FsResult<DescriptorType> {
        if is_virtual(&fd) {
            return Ok(DescriptorType::Directory);
        }
        self.gate.threads.scope(self.inner.get_type(fd)).await
    }

    async fn set_size(&mut self, fd: Fd, size: Filesize) -> FsResult<()> {
        self.check_not_virtual(&fd)?;
        if let Some(meter) = self.gate.meter(fd.rep()) {
            meter.resize(size).map_err(FsError::trap)?;
        }
        if let Some(file) = self.gate.outer_file(fd.rep()) {
            file.is_lost &= size > 0;
        }
        self.gate.threads.scope(self.inner.set_size(fd, size)).await
    }

    async fn set_times(&mut self, fd: Fd, accessed: NewTimestamp, modified: NewTimestamp) -> FsResult<()> {
        self.check_not_root(&fd, ErrorCode::NotPermitted)?;
        if self.gate.is_device(fd.rep()) {
            return Err(ErrorCode::NotPermitted.into());
        }
        let fd = self.real(fd).await?;
        self.gate.threads.scope(self.inner.set_times(fd, accessed, modified)).await
    }

    async fn read(&mut self, fd: Fd, len: Filesize, offset: Filesize) -> FsResult<(Vec<u8>, bool)> {
        self.check_not_virtual(&fd)?;
        self.refuse_lost_contents(fd.rep())?;
        self.gate.threads.scope(self.inner.read(fd, len, offset)).await
    }

    async fn write(&mut self, fd: Fd, bytes: Vec<u8>, offset: Filesize) -> FsResult<Filesize> {
        self.check_not_virtual(&fd)?;
        let _charge = match self.gate.meter(fd.rep()) {
            Some(meter) => Some(meter.write(Some(offset), bytes.len() as u64).map_err(FsError::trap)?),
            None => None,
        };
        self.gate.threads.scope(self.inner.write(fd, bytes, offset)).await
    }

    async fn read_directory(&mut self, fd: Fd) -> FsResult<Resource<DirectoryEntryStream>> {
        let fd = self.dir_for(Access::List, fd, ".").await?;
        let stream = self.gate.threads.scope(self.inner.read_directory(fd)).await?;
        let listing = Listing::from(self.inner.table.delete(stream)?);
        Ok(Resource::new_own(self.inner.table.push(listing)?.rep()))
    }

    async fn sync(&mut self, fd: Fd) -> FsResult<()> {
        self.check_not_root(&fd, ErrorCode::NotPermitted)?;
        let fd = self.real(fd).await?;
        self.gate.threads.scope(self.inner.sync(fd)).await
    }

    async fn create_directory_at(&mut self, fd: Fd, path: String) -> FsResult<()> {
        let rep = fd.rep();
        let fd = self.dir_for(Access::CreateDir, fd, &path).await?;
        let charge = self.gate.create().map_err(FsError::trap)?;
        let created = self.gate.threads.scope(self.inner.create_directory_at(fd, path.clone())).await;
        self.record_if_denied(Access::CreateDir, &[(rep, &path)], refund_on_error(charge, created))
    }

    async fn stat(&mut self, fd: Fd) -> FsResult<DescriptorStat> {
        if is_root(&fd) {
            return Ok(DescriptorStat {
                type_: DescriptorType::Directory,
                link_count: 1,
                size: 0,
                data_access_timestamp: None,
                data_modification_timestamp: None,
                status_change_timestamp: None,
            });
        }
        let rep = fd.rep();
        let fd = self.real(fd).await?;
        let stat = self.gate.threads.scope(self.inner.stat(fd)).await?;
        if let Some(appending) = self.gate.appending(rep) {
            appending.stat(stat.size);
        }
        Ok(stat)
    }

    async fn stat_at(&mut self, fd: Fd, flags: PathFlags, path: String) -> FsResult<DescriptorStat> {
        if is_root(&fd) && is_dot(&path) {
            return self.stat(fd).await;
        }
        let lookup = self.begin_lookup(fd, path).await?;
        let found = self.gate.threads.scope(self.inner.stat_at(lookup.dir(), flags, lookup.path.clone())).await;
        self.end_lookup(&lookup, found)
    }

    async fn set_times_at(
        &mut self,
        fd: Fd,
        flags: PathFlags,
        path: String,
        accessed: NewTimestamp,
        modified: NewTimestamp,
    ) -> FsResult<()> {
        let rep = fd.rep();
        let fd = self.dir_for(Access::Change, fd, &path).await?;
        self.refuse_lost_file(rep, &path, false).await?;
        let set = self.gate.threads.scope(self.inner.set_times_at(fd, flags, path.clone(), accessed, modified)).await;
        self.record_if_denied(Access::Change, &[(rep, &path)], set)
    }

    async fn link_at(&mut self, fd: Fd, flags: PathFlags, old: String, new_fd: Fd, new: String) -> FsResult<()> {
        let paths = [(fd.rep(), old.as_str()), (new_fd.rep(), new.as_str())];
        let fd = self.dir_for(Access::Change, fd, &old).await?;
        let new_fd = self.dir_for(Access::Change, new_fd, &new).await?;
        self.refuse_lost_file(paths[0].0, &old, false).await?;
        let charge = self.gate.create().map_err(FsError::trap)?;
        let linked = self.gate.threads.scope(self.inner.link_at(fd, flags, old.clone(), new_fd, new.clone())).await;
        self.record_if_denied(Access::Change, &paths, refund_on_error(charge, linked))
    }

    async fn open_at(
        &mut self,
        fd: Fd,
        path_flags: PathFlags,
        path: String,
        how: OpenFlags,
        flags: DescriptorFlags,
    ) -> FsResult<Fd> {
        let writes = how.intersects(OpenFlags::CREATE | OpenFlags::TRUNCATE) || flags.contains(DescriptorFlags::WRITE);
        let access = Access::of_open(writes, how.contains(OpenFlags::DIRECTORY));
        let rep = fd.rep();
        if let Some(file) = self.system_file(rep, &path)?
            && file.can_open(access)
        {
            return self.open_system_file(&file, how, flags).await;
        }

        let fd = self.dir_for(access, fd, &path).await?;
        if !how.contains(OpenFlags::TRUNCATE) {
            self.refuse_lost_file(rep, &path, false).await?;
        }
        let size = self.size_before_open(fd.rep(), path_flags, &path).await?;
        let creates = size.is_none() && how.contains(OpenFlags::CREATE);
        let charge = if creates { self.gate.create().map_err(FsError::trap)? } else { None };

        let opened = self.gate.threads.scope(self.inner.open_at(fd, path_flags, path.clone(), how, flags)).await;
        let opened = refund_on_error(charge, opened);
        if let Ok(file) = &opened {
            let size = if how.contains(OpenFlags::TRUNCATE) { 0 } else { size.unwrap_or(0) };
            self.gate.opened(rep, file.rep(), size);
            self.note_file(rep, &path, file, size, how).await?;
        }
        self.record_if_denied(access, &[(rep, &path)], opened)
    }

    async fn readlink_at(&mut self, fd: Fd, path: String) -> FsResult<String> {
        let lookup = self.begin_lookup(fd, path).await?;
        let found = self.gate.threads.scope(self.inner.readlink_at(lookup.dir(), lookup.path.clone())).await;
        self.end_lookup(&lookup, found)
    }

    async fn remove_directory_at(&mut self, fd: Fd, path: String) -> FsResult<()> {
        let rep = fd.rep();
        let fd = self.dir_for(Access::Change, fd, &path).await?;
        let removed = self.gate.threads.scope(self.inner.remove_directory_at(fd, path.clone())).await;
        self.record_if_denied(Access::Change, &[(rep, &path)], removed)
    }

    async fn rename_at(&mut self, fd: Fd, old: String, new_fd: Fd, new: String) -> FsResult<()> {
        let paths = [(fd.rep(), old.as_str()), (new_fd.rep(), new.as_str())];
        let fd = self.dir_for(Access::Change, fd, &old).await?;
        let new_fd = self.dir_for(Access::Change, new_fd, &new).await?;
        if !self.gate.is_in_tmp(paths[1].0) {
            self.refuse_lost_file(paths[0].0, &old, true).await?;
        }
        // A rename is charged like a new entry, because the destination directory may grow while the source directory
        // doesn't shrink.
        let charge = self.gate.create().map_err(FsError::trap)?;
        let renamed = self.gate.threads.scope(self.inner.rename_at(fd, old.clone(), new_fd, new.clone())).await;
        self.record_if_denied(Access::Change, &paths, refund_on_error(charge, renamed))
    }

    async fn symlink_at(&mut self, fd: Fd, target: String, path: String) -> FsResult<()> {
        let rep = fd.rep();
        let fd = self.dir_for(Access::Change, fd, &path).await?;
        self.check_size(&target, MAX_LINK_DEPTH)?;
        let charge = self.gate.create().map_err(FsError::trap)?;
        let linked = self.gate.threads.scope(self.inner.symlink_at(fd, target, path.clone())).await;
        self.record_if_denied(Access::Change, &[(rep, &path)], refund_on_error(charge, linked))
    }

    async fn unlink_file_at(&mut self, fd: Fd, path: String) -> FsResult<()> {
        let rep = fd.rep();
        let fd = self.dir_for(Access::Change, fd, &path).await?;
        let unlinked = self.gate.threads.scope(self.inner.unlink_file_at(fd, path.clone())).await;
        self.record_if_denied(Access::Change, &[(rep, &path)], unlinked)
    }

    fn read_via_stream(&mut self, fd: Fd, offset: Filesize) -> FsResult<Resource<DynInputStream>> {
        self.check_not_virtual(&fd)?;
        self.refuse_lost_contents(fd.rep())?;
        let Descriptor::File(file) = self.inner.table.get(&fd)? else { return Err(ErrorCode::IsDirectory.into()) };
        if let Some(appending) = self.gate.appending(fd.rep()) {
            appending.read(offset, file.open_mode.contains(OpenMode::WRITE)).map_err(FsError::trap)?;
        }
        let inner = Some(open_stream(file, offset)?);
        let position = self.gate.new_stream(fd.rep(), Direction::Read, Place::Offset(offset));
        let _token = self.gate.reader_token(fd.rep());
        let reader = FileReader { file: file.clone(), position, threads: self.gate.threads.clone(), inner, _token };
        Ok(self.inner.table.push::<DynInputStream>(Box::new(reader))?)
    }

    fn write_via_stream(&mut self, fd: Fd, offset: Filesize) -> FsResult<Resource<DynOutputStream>> {
        self.writer(fd, Some(offset))
    }

    fn append_via_stream(&mut self, fd: Fd) -> FsResult<Resource<DynOutputStream>> {
        self.writer(fd, None)
    }

    async fn is_same_object(&mut self, a: Fd, b: Fd) -> wasmtime::Result<bool> {
        if is_root(&a) || is_root(&b) {
            return Ok(is_root(&a) && is_root(&b));
        }
        let a = self.real(a).await?;
        let b = self.real(b).await?;
        self.gate.threads.scope(self.inner.is_same_object(a, b)).await
    }

    async fn metadata_hash(&mut self, fd: Fd) -> FsResult<MetadataHashValue> {
        if is_root(&fd) {
            return Ok(MetadataHashValue { lower: 0, upper: 0 });
        }
        let fd = self.real(fd).await?;
        self.gate.threads.scope(self.inner.metadata_hash(fd)).await
    }

    async fn metadata_hash_at(&mut self, fd: Fd, flags: PathFlags, path: String) -> FsResult<MetadataHashValue> {
        if is_root(&fd) && is_dot(&path) {
            return self.metadata_hash(fd).await;
        }
        let lookup = self.begin_lookup(fd, path).await?;
        let found =
            self.gate.threads.scope(self.inner.metadata_hash_at(lookup.dir(), flags, lookup.path.clone())).await;
        self.end_lookup(&lookup, found)
    }

    fn drop(&mut self, fd: Fd) -> wasmtime::Result<()> {
        if is_virtual(&fd) {
            return Ok(());
        }
        self.gate.closed(fd.rep());
        HostDescriptor::drop(&mut self.inner, fd)
    }
}

impl HostDirectoryEntryStream for Files<'_> {
    async fn read_directory_entry(
        &mut self,
        stream: Resource<DirectoryEntryStream>,
    ) -> FsResult<Option<DirectoryEntry>> {
        let listing = self.inner.table.get_mut(&Resource::<Listing>::new_borrow(stream.rep()))?;
        listing.entries.next().transpose()
    }

    fn drop(&mut self, stream: Resource<DirectoryEntryStream>) -> wasmtime::Result<()> {
        self.inner.table.delete(Resource::<Listing>::new_own(stream.rep()))?;
        Ok(())
    }
}
