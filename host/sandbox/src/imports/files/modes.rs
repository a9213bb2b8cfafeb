//! `jobq:files/modes`: lets a guest keep a file from other users.

use std::fs::File;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use rustix::fs::{AtFlags, FileType, Mode, OFlags, fchmod, fstat, mkdirat, openat, statat};
use rustix::io::Errno;
use wasmtime::component::{HasSelf, Linker};

use self::bindings::jobq::files::modes::{self, Status};
use super::path::{MAX_DEPTH, is_too_long, open_subdir};
use super::tmp::TMP;
use crate::attempt::state::Host;
use crate::guest_path::{join, relative};

#[allow(missing_docs, unreachable_pub, clippy::all, reason = "generated code")]
mod bindings {
    wasmtime::component::bindgen!({ path: "engines/modes.wit", world: "host", imports: { default: async | trappable } });
}

pub(crate) const INTERFACE: &str = "jobq:files/modes";

/// Reading the umask changes it for a moment, so that is done once, before any guest runs.
static UMASK: LazyLock<Mode> = LazyLock::new(|| {
    let umask = rustix::process::umask(Mode::RWXG | Mode::RWXO);
    rustix::process::umask(umask);
    umask
});

pub(in crate::imports) fn add_to_linker(linker: &mut Linker<Host>) -> wasmtime::Result<()> {
    LazyLock::force(&UMASK);
    modes::add_to_linker::<_, HasSelf<Host>>(linker, |host| host)
}

/// A path in a directory of the host.
struct Place {
    root: PathBuf,
    path: String,
    is_writable: bool,
}

impl modes::Host for Host {
    async fn create(&mut self, path: String, mode: u16, is_directory: bool) -> wasmtime::Result<Status> {
        let Some(place) = self.writable_place(&path) else { return Ok(Status::NotGranted) };
        let charge = self.files.create()?;
        let call = self.begin_call("jobq:files/modes#create");
        let created = call.run(self.files.threads.run(move || place.create(mode, is_directory))).await??;
        if created.is_err()
            && let Some(charge) = charge
        {
            charge.refund();
        }
        Ok(status_of(created))
    }

    async fn get(&mut self, path: String) -> wasmtime::Result<Option<u16>> {
        let Some(place) = self.granted_place(&path).or_else(|| self.place_in_tmp(&path)) else { return Ok(None) };
        let call = self.begin_call("jobq:files/modes#get");
        Ok(call.run(self.files.threads.run(move || place.get())).await??.ok())
    }

    async fn set(&mut self, path: String, mode: u16) -> wasmtime::Result<Status> {
        let Some(place) = self.writable_place(&path).or_else(|| self.place_in_tmp(&path)) else {
            return Ok(Status::NotGranted);
        };
        let call = self.begin_call("jobq:files/modes#set");
        Ok(status_of(call.run(self.files.threads.run(move || place.set(mode))).await??))
    }
}

impl Host {
    /// The mode of the granted directory itself is the operator's.
    fn writable_place(&self, path: &str) -> Option<Place> {
        self.granted_place(path).filter(|place| place.is_writable && place.path != ".")
    }

    fn granted_place(&self, path: &str) -> Option<Place> {
        if is_too_long(path.as_bytes(), MAX_DEPTH) || self.files.builtin.is_in_private_tmp(path, &self.dirs) {
            return None;
        }
        let path = join("/", path);
        let containing = self.dirs.iter().filter_map(|dir| Some((dir, relative(&path, &dir.guest)?)));
        let (dir, inside) = containing.max_by_key(|(dir, _)| dir.guest.len())?;
        Some(Place { root: dir.host.clone(), path: inside.to_owned(), is_writable: dir.write })
    }

    fn place_in_tmp(&self, path: &str) -> Option<Place> {
        if is_too_long(path.as_bytes(), MAX_DEPTH) {
            return None;
        }
        let path = join("/", path);
        let inside = relative(&path, TMP).filter(|inside| *inside != ".")?;
        if !self.files.builtin.is_in_private_tmp(&path, &self.dirs) {
            return None;
        }
        Some(Place { root: self.files.tmp_path()?.to_owned(), path: inside.to_owned(), is_writable: true })
    }
}

impl Place {
    fn create(&self, mode: u16, is_directory: bool) -> Result<(), Errno> {
        let (parent, name) = self.open_parent()?;
        let mode = allowed(mode, is_directory);
        if is_directory {
            return mkdirat(parent, name, mode);
        }
        openat(parent, name, OFlags::CREATE | OFlags::EXCL | OFlags::WRONLY | OFlags::CLOEXEC, mode).map(drop)
    }

    fn get(&self) -> Result<u16, Errno> {
        let (parent, name) = self.open_parent()?;
        let status = statat(parent, name, AtFlags::SYMLINK_NOFOLLOW)?;
        Ok(status.st_mode as u16 & 0o777)
    }

    fn set(&self, mode: u16) -> Result<(), Errno> {
        let (parent, name) = self.open_parent()?;
        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
        let file = openat(parent, name, flags, Mode::empty())?;
        let status = fstat(&file)?;
        match FileType::from_raw_mode(status.st_mode) {
            FileType::RegularFile => fchmod(file, allowed(mode, false)),
            // New files in a shared directory must keep getting its group.
            FileType::Directory => {
                fchmod(file, allowed(mode, true) | (Mode::from_raw_mode(status.st_mode) & Mode::SGID))
            }
            _ => Err(Errno::PERM),
        }
    }

    /// Follows no symbolic link below the root, because a guest may have planted it.
    fn open_parent(&self) -> Result<(OwnedFd, &str), Errno> {
        let (parents, name) = self.path.rsplit_once('/').unwrap_or(("", &self.path));
        let mut dir = open_root(&self.root)?;
        for parent in parents.split('/').filter(|parent| !parent.is_empty()) {
            dir = open_subdir(dir, parent)?;
        }
        Ok((dir, name))
    }
}

fn open_root(root: &Path) -> Result<OwnedFd, Errno> {
    File::open(root).map(OwnedFd::from).map_err(|error| Errno::from_io_error(&error).unwrap_or(Errno::IO))
}

/// Returns what a guest gets if it asks for `mode`: no more than an ordinary new file or directory would have.
fn allowed(mode: u16, is_directory: bool) -> Mode {
    let ordinary = Mode::from_raw_mode(if is_directory { 0o777 } else { 0o666 });
    (Mode::from_bits_truncate(mode.into()) | Mode::RWXU) & ordinary & !*UMASK
}

const fn status_of(result: Result<(), Errno>) -> Status {
    match result {
        Ok(()) => Status::Done,
        Err(Errno::EXIST) => Status::Exists,
        Err(Errno::NOENT) => Status::NotFound,
        Err(_) => Status::Denied,
    }
}
