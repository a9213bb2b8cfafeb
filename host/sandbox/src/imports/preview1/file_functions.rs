//! The functions of preview 1 that use the file system.

use wasmtime::{Caller, Linker};
use wasmtime_wasi::p1::wasi_snapshot_preview1 as wasi;
use wiggle::{GuestMemory, GuestPtr};

use super::abi::{PREVIEW1, errno, parts};
use super::file_call::{Effect, FileCall, Path};
use super::{lazy_tmp, system_call};
use crate::attempt::state::Host;

/// Defines each listed function as wasmtime-wasi's implementation, wrapped in a [`FileCall`] and run on the job type's
/// threads. It returns an errno. Also defines `add_to_linker`, which links them all.
///
/// An entry has the form `function(parameters) => effect, paths;`. `effect` is the call's `Effect`, and each path is a
/// directory descriptor followed by the address and length of the path in guest memory.
macro_rules! wrap {
    ($($function:ident($($name:ident: $type:ty),+) => $effect:expr $(, $path:expr)*;)+) => {
        $(pub(super) async fn $function(
            host: &mut Host,
            memory: &mut GuestMemory<'_>,
            ($($name,)+): ($($type,)+),
        ) -> wasmtime::Result<i32> {
            let paths = [$(Path::from($path)),*];
            let mut call = FileCall::new($effect, &paths);
            for fd in call.directories() {
                lazy_tmp::prepare(host, fd).await?;
            }
            if let Some((dir, file)) = call.system_file(host, memory) {
                return errno(Box::pin(system_call::call(host, memory, $effect, dir, &file)).await);
            }
            let threads = host.files.threads.clone();
            if let Err(error) = threads.scope(call.begin(host, memory)).await {
                return errno(Err(error));
            }
            let code = threads.scope(wasi::$function(host.preview1(), memory, $($name.cast_signed()),+)).await?;
            call.end(host, memory, code)?;
            Ok(code)
        })+

        pub(super) fn add_to_linker(linker: &mut Linker<Host>) -> wasmtime::Result<()> {
            $(linker.func_wrap_async(PREVIEW1, stringify!($function), |mut caller: Caller<'_, Host>, arguments| {
                Box::new(async move {
                    let (mut memory, host) = parts(&mut caller)?;
                    let call = host.begin_call(stringify!($function));
                    call.run($function(host, &mut memory, arguments)).await?
                })
            })?;)+
            Ok(())
        }
    };
}

wrap! {
    fd_advise(fd: u32, offset: u64, len: u64, advice: u32) => Effect::None;
    fd_close(fd: u32) => Effect::Close { fd };
    fd_datasync(fd: u32) => Effect::Access { fd };
    fd_fdstat_get(fd: u32, out: u32) => Effect::None;
    fd_filestat_get(fd: u32, out: u32) => Effect::Access { fd };
    fd_filestat_set_size(fd: u32, size: u64) => Effect::Resize { fd, size };
    fd_filestat_set_times(fd: u32, accessed: u64, modified: u64, which: u32) => Effect::SetTimes { fd };
    fd_pread(fd: u32, buffers: u32, count: u32, offset: u64, out: u32) => Effect::Read { buffers, count };
    fd_pwrite(fd: u32, buffers: u32, count: u32, offset: u64, out: u32)
        => Effect::Write { fd, buffers, count, offset: Some(offset) };
    fd_read(fd: u32, buffers: u32, count: u32, out: u32) => Effect::Read { buffers, count };
    fd_readdir(fd: u32, buffer: u32, len: u32, cookie: u64, out: u32) => Effect::List { fd };
    fd_renumber(from: u32, to: u32) => Effect::Renumber { from, to };
    fd_seek(fd: u32, offset: u64, whence: u32, out: u32) => Effect::None;
    fd_sync(fd: u32) => Effect::Access { fd };
    fd_write(fd: u32, buffers: u32, count: u32, out: u32) => Effect::Write { fd, buffers, count, offset: None };
    path_create_directory(dir: u32, path: u32, len: u32) => Effect::CreateDir, (dir, path, len);
    path_filestat_get(dir: u32, follow: u32, path: u32, len: u32, out: u32)
        => Effect::Stat { out }, (dir, path, len);
    path_filestat_set_times(dir: u32, follow: u32, path: u32, len: u32, accessed: u64, modified: u64, which: u32)
        => Effect::Change, (dir, path, len);
    path_link(old_dir: u32, follow: u32, old: u32, old_len: u32, dir: u32, path: u32, len: u32)
        => Effect::Create, (old_dir, old, old_len), (dir, path, len);
    path_open(dir: u32, follow: u32, path: u32, len: u32, how: u32, rights: u64, inherited: u64, flags: u32, out: u32)
        => Effect::open(follow, how, rights, out), (dir, path, len);
    path_readlink(dir: u32, path: u32, len: u32, buffer: u32, size: u32, out: u32) => Effect::None, (dir, path, len);
    path_remove_directory(dir: u32, path: u32, len: u32) => Effect::Change, (dir, path, len);
    path_rename(old_dir: u32, old: u32, old_len: u32, dir: u32, path: u32, len: u32)
        => Effect::Create, (old_dir, old, old_len), (dir, path, len);
    path_symlink(target: u32, size: u32, dir: u32, path: u32, len: u32)
        => Effect::Symlink { target: GuestPtr::new((target, size)) }, (dir, path, len);
    path_unlink_file(dir: u32, path: u32, len: u32) => Effect::Change, (dir, path, len);
}
