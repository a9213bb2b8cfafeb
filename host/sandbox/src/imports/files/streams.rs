//! File streams that run on their job type's threads and charge for what they write.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use wasmtime::component::ResourceTable;
use wasmtime_wasi::filesystem::{Descriptor, File, WasiFilesystemCtx, WasiFilesystemCtxView};
use wasmtime_wasi::p2::bindings::filesystem::types::HostDescriptor;
use wasmtime_wasi::p2::{
    DynInputStream, DynOutputStream, FsResult, InputStream, OutputStream, Pollable, StreamError, StreamResult,
};

use super::position::Position;
use crate::limits::file_threads::FileThreads;
use crate::limits::write::{Charge, FileMeter};

pub(super) struct FileReader {
    pub(super) file: File,
    pub(super) position: Position,
    pub(super) threads: FileThreads,
    /// wasmtime-wasi's stream. It stays closed once it has reached the end of the file, but C libraries keep using it
    /// and expect to see what the file has gained. So it is dropped at the end, and opened again for the next read.
    pub(super) inner: Option<DynInputStream>,
    /// See [`FileGate::reader_token`](super::gate::FileGate::reader_token).
    pub(super) _token: Option<Arc<()>>,
}

impl FileReader {
    /// Returns the stream for the next read.
    fn stream(&mut self) -> StreamResult<&mut DynInputStream> {
        let stream = match self.inner.take() {
            Some(stream) => stream,
            None => {
                self.position.catch_up();
                let offset = self.position.offset().ok_or(StreamError::Closed)?;
                open_stream(&self.file, offset).map_err(trap)?
            }
        };
        Ok(self.inner.insert(stream))
    }

    /// Updates the position after a read, and returns its result.
    fn record(&mut self, result: StreamResult<Bytes>) -> StreamResult<Bytes> {
        self.position.check().map_err(trap)?;
        self.position.advance(result.as_ref().map_or(0, Bytes::len));
        if matches!(result, Err(StreamError::Closed)) {
            self.inner = None;
        }
        result
    }
}

/// wasmtime-wasi's file streams are private, so one can only be created through a handle table.
pub(super) fn open_stream(file: &File, offset: u64) -> FsResult<DynInputStream> {
    let mut files = WasiFilesystemCtxView { ctx: &mut WasiFilesystemCtx::default(), table: &mut ResourceTable::new() };
    let fd = files.table.push(Descriptor::File(file.clone()))?;
    let stream = files.read_via_stream(fd, offset)?;
    Ok(files.table.delete(stream)?)
}

fn trap(error: impl Into<wasmtime::Error>) -> StreamError {
    StreamError::Trap(error.into())
}

#[async_trait]
impl Pollable for FileReader {
    async fn ready(&mut self) {
        if let Some(stream) = &mut self.inner {
            self.threads.scope(stream.ready()).await;
        }
    }
}

#[async_trait]
impl InputStream for FileReader {
    fn read(&mut self, size: usize) -> StreamResult<Bytes> {
        let threads = self.threads.clone();
        let _entered = threads.enter();
        let result = self.stream()?.read(size);
        self.record(result)
    }

    async fn blocking_read(&mut self, size: usize) -> StreamResult<Bytes> {
        let threads = self.threads.clone();
        let result = threads.scope(self.stream()?.blocking_read(size)).await;
        self.record(result)
    }

    async fn cancel(&mut self) {
        if let Some(stream) = &mut self.inner {
            stream.cancel().await;
        }
    }
}

pub(super) struct FileWriter {
    pub(super) inner: DynOutputStream,
    pub(super) threads: FileThreads,
    /// `None` for a device, which uses no disk space.
    pub(super) meter: Option<Arc<FileMeter>>,
    pub(super) position: Position,
    /// The charge for the latest write, which may still be in progress.
    pub(super) charge: Option<Charge>,
    /// See [`Appending::append`](super::append::Appending::append).
    pub(super) _token: Option<Arc<()>>,
}

#[async_trait]
impl Pollable for FileWriter {
    async fn ready(&mut self) {
        self.inner.ready().await;
        self.charge = None;
    }
}

#[async_trait]
impl OutputStream for FileWriter {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        // WASI requires a trap if the guest writes more than `check-write` permitted, but the file streams of
        // wasmtime-wasi 48 accept a write of any size. No upstream report is known. Remove this check once
        // wasmtime-wasi performs it.
        if bytes.len() > self.inner.check_write()? {
            return Err(StreamError::trap("the guest wrote more than `check-write` permitted"));
        }

        self.position.check().map_err(trap)?;
        if let Some(meter) = &self.meter {
            self.charge = Some(meter.write(self.position.offset(), bytes.len() as u64).map_err(trap)?);
        }
        self.position.advance(bytes.len());
        let _entered = self.threads.enter();
        self.inner.write(bytes)
    }

    fn flush(&mut self) -> StreamResult<()> {
        self.inner.flush()
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        self.inner.check_write()
    }

    async fn cancel(&mut self) {
        self.inner.cancel().await;
    }
}
