//! The empty root directory and the private `/tmp` of a core module.
//!
//! wasmtime-wasi assigns preview 1 descriptors itself, so the root and `/tmp` must be real directories. They both start
//! as the same empty, read-only placeholder. The first use of `/tmp` swaps a new directory in behind its descriptor.

use wasmtime_wasi::filesystem::{WasiFilesystemCtx, WasiFilesystemView as _};
use wasmtime_wasi::p1::WasiP1Ctx;
use wasmtime_wasi::{FsPerms, WasiCtxBuilder};

use crate::grants::DirGrant;
use crate::imports::files::builtin::Builtin;
use crate::imports::files::gate::FileGate;
use crate::imports::files::open_dir::OpenDir;
use crate::imports::files::tmp::TMP;
use crate::sys::EmptyDir;

/// The descriptor of the first directory. Descriptors 0 to 2 are stdin, stdout and stderr.
pub(super) const FIRST_DIR: u32 = 3;

/// The preview 1 descriptors of a core module's empty root directory and its `/tmp`.
#[derive(Default)]
pub(crate) struct BuiltinDirs {
    root: Option<u32>,
    /// The descriptor of `/tmp`, until the guest first uses it. Up to then, the descriptor refers to an empty
    /// placeholder directory. Afterwards, this field is `None`.
    unused_tmp: Option<u32>,
}

/// The empty, read-only directory that every core module gets as its root. The same directory stands in for `/tmp`
/// until the module first uses `/tmp`.
pub(crate) struct Placeholders {
    empty: EmptyDir,
    /// A context with the root and `/tmp` already open. An attempt without directory grants clones this context, and so
    /// needs no system call to open the two directories.
    without_grants: WasiFilesystemCtx,
}

impl Placeholders {
    pub(crate) fn new(empty: EmptyDir) -> wasmtime::Result<Self> {
        let without_grants = open(&empty, &mut WasiCtxBuilder::new(), Builtin::ALL)?.filesystem().ctx.clone();
        Ok(Self { empty, without_grants })
    }

    /// Adds the built-in directories to `wasi`, which must already contain the granted `dirs`, and builds the context.
    pub(crate) fn build(
        &self,
        wasi: &mut WasiCtxBuilder,
        dirs: &[DirGrant],
        builtin: Builtin,
    ) -> wasmtime::Result<WasiP1Ctx> {
        if !dirs.is_empty() {
            return open(&self.empty, wasi, builtin);
        }
        let mut wasi = wasi.build_p1();
        wasi.filesystem().ctx.clone_from(&self.without_grants);
        Ok(wasi)
    }
}

fn open(empty: &EmptyDir, wasi: &mut WasiCtxBuilder, builtin: Builtin) -> wasmtime::Result<WasiP1Ctx> {
    for guest in builtin.paths() {
        wasi.preopened_dir(empty.path(), guest, FsPerms::ReadOnly)?;
    }
    Ok(wasi.build_p1())
}

impl BuiltinDirs {
    /// Works out which descriptor each directory gets when a program starts. Returns those of the built-in directories,
    /// and registers all of them with `files`.
    pub(crate) fn assign(dirs: &[DirGrant], builtin: Option<Builtin>, files: &mut FileGate) -> Self {
        let mut assigned = Self::default();
        let mut descriptors = FIRST_DIR..;
        for (dir, descriptor) in dirs.iter().zip(&mut descriptors) {
            files.mounted(descriptor, OpenDir::mounted(&dir.guest, dirs));
        }
        for (guest, descriptor) in builtin.into_iter().flat_map(Builtin::paths).zip(descriptors) {
            files.mounted(descriptor, OpenDir::mounted(guest, dirs));
            if guest == TMP {
                assigned.unused_tmp = Some(descriptor);
            } else {
                assigned.root = Some(descriptor);
            }
        }
        assigned
    }

    /// Returns whether `fd` is `/tmp` and this is its first use.
    pub(super) fn take_unused_tmp(&mut self, fd: u32) -> bool {
        self.unused_tmp.take_if(|tmp| *tmp == fd).is_some()
    }

    pub(super) fn is_root(&self, fd: u32) -> bool {
        self.root == Some(fd)
    }

    /// Records that descriptor `from` was renumbered to `to`, or closed if `to` is `None`.
    pub(super) fn renumbered(&mut self, from: u32, to: Option<u32>) {
        for fd in [&mut self.root, &mut self.unused_tmp] {
            if *fd == Some(from) {
                *fd = to;
            } else if *fd == to {
                // Renumbering closes the descriptor that it replaces.
                *fd = None;
            }
        }
    }
}
