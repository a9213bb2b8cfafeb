//! Creates a core module's `/tmp` on first use, and swaps it in for the placeholder.

use super::preopen;
use crate::attempt::state::Host;
use crate::imports::files::tmp::TMP;

/// Creates the attempt's `/tmp` directory, if `fd` is the descriptor of `/tmp` and the guest is using it for the first
/// time.
pub(super) async fn prepare(host: &mut Host, fd: u32) -> wasmtime::Result<()> {
    if !host.builtin_dirs.take_unused_tmp(fd) {
        return Ok(());
    }
    let tmp = host.files.create_tmp(host.attempt.follow_ups.job_type(), &host.attempt.limits).await?;
    let placeholder = preopen::find(host.preview1(), fd, TMP)?;
    preopen::replace(host.preview1(), &placeholder, &tmp);
    Ok(())
}
