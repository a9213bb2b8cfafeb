//! The checks before, and the bookkeeping after, a preview 1 file system call.

use wasmtime_wasi::p1::types::{Ciovec, Errno, Error, Filetype, Lookupflags, Oflags, Rights};
use wasmtime_wasi::p1::wasi_snapshot_preview1::WasiSnapshotPreview1 as _;
use wiggle::{GuestMemory, GuestPtr};

use super::renumber::occupy_target;
use crate::attempt::state::Host;
use crate::guest_path::is_dot;
use crate::imports::files::path::{MAX_DEPTH, MAX_LINK_DEPTH, MAX_PATH, is_too_long};
use crate::imports::files::system::SystemFile;
use crate::limits::write::{Charge, WriteRefused};
use crate::output::denials::{Access, Ungranted};

/// The maximum number of buffers to search for a non-empty one. The value is `IOV_MAX` on Linux.
///
/// A read or write passes a list of buffers, and wasmtime-wasi uses only the first non-empty one. If the list has more
/// than `MAX_BUFFERS` entries and the first `MAX_BUFFERS` are all empty, the call fails with `EINVAL`.
const MAX_BUFFERS: u32 = 1024;

/// What a call does, as far as limits and denials are concerned.
#[derive(Clone, Copy)]
pub(super) enum Effect {
    None,
    /// Uses the descriptor `fd` itself rather than a path. If `fd` is `/tmp` and hasn't been used yet, the directory
    /// must be created before the call.
    Access {
        fd: u32,
    },
    /// Like `Access`, and reads the entries of the directory `fd`.
    List {
        fd: u32,
    },
    /// Like `Access`, and sets the timestamps of `fd`.
    SetTimes {
        fd: u32,
    },
    /// Writes the metadata of a path to the address `out`.
    Stat {
        out: u32,
    },
    /// Modifies or removes a directory entry.
    Change,
    /// Adds a directory entry, which is charged against `max_write`. A rename counts as adding an entry, because
    /// removing the old entry doesn't free any disk space in the source directory.
    Create,
    /// Like `Create`, for a directory.
    CreateDir,
    Symlink {
        target: GuestPtr<str>,
    },
    Open {
        follow: Lookupflags,
        how: Oflags,
        rights: Rights,
        out: GuestPtr<u32>,
    },
    Read {
        buffers: u32,
        count: u32,
    },
    /// Writes at `offset`, or at the descriptor's position if it is `None`.
    Write {
        fd: u32,
        buffers: u32,
        count: u32,
        offset: Option<u64>,
    },
    Resize {
        fd: u32,
        size: u64,
    },
    Renumber {
        from: u32,
        to: u32,
    },
    Close {
        fd: u32,
    },
}

impl Effect {
    pub(super) fn open(follow: u32, how: u32, rights: u64, out: u32) -> Self {
        Self::Open {
            follow: Lookupflags::from_bits_truncate(follow),
            how: Oflags::from_bits_truncate(how as u16),
            rights: Rights::from_bits_truncate(rights),
            out: GuestPtr::new(out),
        }
    }

    /// Returns what the call does with its paths.
    fn access(self) -> Access {
        match self {
            Self::Open { how, rights, .. } => {
                let writes = how.intersects(Oflags::CREAT | Oflags::TRUNC) || rights.contains(Rights::FD_WRITE);
                Access::of_open(writes, how.contains(Oflags::DIRECTORY))
            }
            Self::CreateDir => Access::CreateDir,
            Self::Change | Self::Create | Self::Symlink { .. } => Access::Change,
            _ => Access::Lookup,
        }
    }
}

/// A path argument, relative to the descriptor `dir`.
#[derive(Clone, Copy)]
pub(super) struct Path {
    dir: u32,
    text: GuestPtr<str>,
}

impl From<(u32, u32, u32)> for Path {
    fn from((dir, address, len): (u32, u32, u32)) -> Self {
        Self { dir, text: GuestPtr::new((address, len)) }
    }
}

fn read_lossy(memory: &GuestMemory<'_>, text: GuestPtr<str>) -> String {
    memory.as_cow(text.as_bytes()).map_or_else(|_| String::new(), |bytes| String::from_utf8_lossy(&bytes).into_owned())
}

/// Fails if `path` is too long, or has more than `max_depth` levels.
fn check_size(host: &mut Host, memory: &GuestMemory<'_>, path: GuestPtr<str>, max_depth: usize) -> Result<(), Error> {
    if is_too_long(&memory.as_cow(path.as_bytes())?, max_depth) {
        host.attempt.denials.deny_long_path();
        return Err(Errno::Nametoolong.into());
    }
    Ok(())
}

/// One preview 1 file system call. Call `begin` before passing it to wasmtime-wasi, and `end` afterwards.
pub(super) struct FileCall<'a> {
    effect: Effect,
    paths: &'a [Path],
    charge: Option<Charge>,
    /// The size of the file that is being opened, if it exists.
    size: Option<u64>,
}

impl<'a> FileCall<'a> {
    pub(super) fn new(effect: Effect, paths: &'a [Path]) -> Self {
        Self { effect, paths, charge: None, size: None }
    }

    /// Returns the descriptors that the call may use as directories.
    pub(super) fn directories(&self) -> impl Iterator<Item = u32> + use<'a> {
        let accessed = match self.effect {
            Effect::Access { fd } | Effect::List { fd } | Effect::SetTimes { fd } => Some(fd),
            _ => None,
        };
        self.paths.iter().map(|path| path.dir).chain(accessed)
    }

    /// Returns the system file that the call opens or looks up, if any, with the descriptor that its path starts at.
    pub(super) fn system_file(&self, host: &Host, memory: &GuestMemory<'_>) -> Option<(u32, SystemFile)> {
        let [path] = self.paths else { return None };
        if is_too_long(&memory.as_cow(path.text.as_bytes()).ok()?, MAX_DEPTH) {
            return None;
        }
        let file = host.files.system_file(path.dir, &read_lossy(memory, path.text))?;
        let access = self.effect.access();
        let is_allowed = match self.effect {
            Effect::Open { .. } => file.can_open(access),
            _ => !access.is_change(),
        };
        is_allowed.then_some((path.dir, file))
    }

    /// Checks the call's paths, and charges the bytes that the call will write against the write limits. Returns an
    /// errno or a trap if the call must not be made.
    pub(super) async fn begin(&mut self, host: &mut Host, memory: &mut GuestMemory<'_>) -> Result<(), Error> {
        match self.effect {
            Effect::Symlink { target } => check_size(host, memory, target, MAX_LINK_DEPTH)?,
            Effect::Renumber { from, to } => occupy_target(host.preview1(), from, to).await?,
            Effect::SetTimes { fd } if host.files.is_device(fd) => return Err(Errno::Perm.into()),
            Effect::List { fd } if host.builtin_dirs.is_root(fd) => {
                let told = host.attempt.denials.deny_path(Access::List, ".");
                if told == Ungranted::Denied {
                    return Err(Errno::Acces.into());
                }
            }
            _ => {}
        }

        for path in self.paths {
            check_size(host, memory, path.text, MAX_DEPTH)?;
            if host.builtin_dirs.is_root(path.dir) {
                let text = read_lossy(memory, path.text);
                if matches!(self.effect, Effect::Stat { .. }) && is_dot(&text) {
                    continue;
                }
                return Err(match host.attempt.denials.deny_path(self.effect.access(), &text) {
                    Ungranted::Missing => Errno::Noent.into(),
                    Ungranted::Denied => Errno::Acces.into(),
                });
            }
            if let Effect::Open { follow, .. } = self.effect {
                self.size = size_before_open(host, memory, *path, follow).await?;
            }
        }

        self.charge = self.charge(host, memory)?;
        let max_copy = if self.paths.is_empty() { host.attempt.limits.memory } else { MAX_PATH };
        host.preview1().set_hostcall_fuel(max_copy);
        Ok(())
    }

    fn charge(&self, host: &mut Host, memory: &mut GuestMemory<'_>) -> Result<Option<Charge>, Error> {
        let charge = match self.effect {
            Effect::Create | Effect::CreateDir | Effect::Symlink { .. } => host.files.create(),
            Effect::Open { how, .. } if how.contains(Oflags::CREAT) && self.size.is_none() => host.files.create(),
            Effect::Resize { fd, size } => host.files.meter(fd).map(|meter| meter.resize(size)).transpose(),
            Effect::Read { buffers, count } => return first_buffer_len(memory, buffers, count).map(|_| None),
            Effect::Write { fd, buffers, count, offset } => {
                let len = first_buffer_len(memory, buffers, count)?;
                if len == 0 {
                    return Ok(None);
                }
                let Some(meter) = host.files.meter(fd) else { return Ok(None) };
                let offset = offset.or_else(|| host.preview1().fd_tell(memory, fd.into()).ok());
                meter.write(offset, len.into()).map(Some)
            }
            _ => Ok(None),
        };
        charge.map_err(|refused: WriteRefused| Error::trap(refused.into()))
    }

    fn record_denial(&self, host: &mut Host, memory: &GuestMemory<'_>) {
        let texts: Vec<String> = self.paths.iter().map(|path| read_lossy(memory, path.text)).collect();
        let dirs = self.paths.iter().map(|path| host.files.dir(path.dir));
        let paths: Vec<_> = dirs.zip(&texts).filter_map(|(dir, text)| Some((dir?, text.as_str()))).collect();
        host.attempt.denials.deny_call(self.effect.access(), &paths);
    }

    /// Updates the denials, meters and descriptors after the call has returned `errno`.
    pub(super) fn end(self, host: &mut Host, memory: &mut GuestMemory<'_>, errno: i32) -> wasmtime::Result<()> {
        if errno == Errno::Perm as i32 {
            self.record_denial(host, memory);
        }
        if errno != 0 {
            if matches!(self.effect, Effect::Create | Effect::CreateDir | Effect::Symlink { .. } | Effect::Open { .. })
                && let Some(charge) = self.charge
            {
                charge.refund();
            }
            return Ok(());
        }

        match self.effect {
            Effect::Open { how, out, .. } => {
                let size = if how.contains(Oflags::TRUNC) { 0 } else { self.size.unwrap_or(0) };
                if let [path] = self.paths {
                    host.files.opened(path.dir, memory.read(out)?, size);
                }
            }
            // In append mode, a write moves the position to the real end of the file, which may be beyond the size that
            // the meter knows. Update that size. Otherwise, the next write would seem to start past the end of the
            // file, and the meter would charge for a hole that doesn't exist.
            Effect::Write { fd, offset: None, .. } => {
                if self.charge.is_some()
                    && let Some(meter) = host.files.meter(fd)
                {
                    meter.extend_to(host.preview1().fd_tell(memory, fd.into()).unwrap_or(0));
                }
            }
            Effect::Renumber { from, to } => {
                host.files.renumbered(from, to);
                host.builtin_dirs.renumbered(from, Some(to));
            }
            Effect::Close { fd } => {
                host.files.closed(fd);
                host.builtin_dirs.renumbered(fd, None);
            }
            _ => {}
        }
        Ok(())
    }
}

/// Returns the size of the file at `path`, or `None` if there is none. Refuses special files, and files of unknown
/// type.
async fn size_before_open(
    host: &mut Host,
    memory: &mut GuestMemory<'_>,
    path: Path,
    follow: Lookupflags,
) -> Result<Option<u64>, Error> {
    host.preview1().set_hostcall_fuel(MAX_PATH);
    let stat = match host.preview1().path_filestat_get(memory, path.dir.into(), follow, path.text).await {
        Ok(stat) => stat,
        // Leave these cases to the open call, which either creates the file or reports its own error. An error without
        // an errno is a trap, caused by a bad pointer or a socket.
        Err(error) if matches!(error.downcast_ref(), None | Some(Errno::Noent | Errno::Perm | Errno::Badf)) => {
            return Ok(None);
        }
        Err(error) => return Err(error),
    };
    if !matches!(stat.filetype, Filetype::RegularFile | Filetype::Directory | Filetype::SymbolicLink) {
        host.attempt.denials.deny_special_file(&read_lossy(memory, path.text));
        return Err(Errno::Perm.into());
    }
    Ok(Some(stat.size))
}

/// Returns the length of the first non-empty buffer, which is the only one that wasmtime-wasi reads or writes.
fn first_buffer_len(memory: &GuestMemory<'_>, buffers: u32, count: u32) -> Result<u32, Error> {
    for index in 0..count.min(MAX_BUFFERS) {
        let len = memory.read(GuestPtr::<Ciovec>::new(buffers).add(index)?)?.buf_len;
        if len > 0 {
            return Ok(len);
        }
    }
    if count > MAX_BUFFERS { Err(Errno::Inval.into()) } else { Ok(0) }
}
