//! Standard output and standard error as WASI streams that are always ready and never full.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::io::AsyncWrite;
use wasmtime_wasi::WasiCtxBuilder;
use wasmtime_wasi::cli::{IsTerminal, StdoutStream};
use wasmtime_wasi::p2::{OutputStream, Pollable, StreamResult};

use super::Output;
use crate::attempt_handle::Source;

/// The number of bytes that a guest may pass in one write.
const CHUNK: usize = 64 << 10;

/// The [`Output`] of an instance's current attempt. A guest's streams stay open when the instance is reused.
#[derive(Clone)]
pub(crate) struct CurrentOutput(Arc<Mutex<Arc<Output>>>);

impl CurrentOutput {
    pub(crate) fn new(output: Arc<Output>) -> Self {
        Self(Arc::new(Mutex::new(output)))
    }

    pub(crate) fn set(&self, output: Arc<Output>) {
        *self.0.lock() = output;
    }

    /// Makes this the guest's stdout and stderr.
    pub(crate) fn add_to(&self, wasi: &mut WasiCtxBuilder) {
        wasi.stdout(Sink { output: self.clone(), source: Source::Stdout });
        wasi.stderr(Sink { output: self.clone(), source: Source::Stderr });
    }

    fn write(&self, source: Source, bytes: &[u8]) {
        self.0.lock().write(source, bytes);
    }
}

/// A guest's stdout or stderr, which forwards everything to the attempt's [`Output`].
#[derive(Clone)]
struct Sink {
    output: CurrentOutput,
    source: Source,
}

impl IsTerminal for Sink {
    fn is_terminal(&self) -> bool {
        false
    }
}

impl StdoutStream for Sink {
    fn p2_stream(&self) -> Box<dyn OutputStream> {
        Box::new(self.clone())
    }

    fn async_stream(&self) -> Box<dyn AsyncWrite + Send + Sync> {
        Box::new(self.clone())
    }
}

#[async_trait]
impl Pollable for Sink {
    async fn ready(&mut self) {}
}

#[async_trait]
impl OutputStream for Sink {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        self.output.write(self.source, &bytes);
        Ok(())
    }

    fn flush(&mut self) -> StreamResult<()> {
        Ok(())
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        Ok(CHUNK)
    }
}

impl AsyncWrite for Sink {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.output.write(self.source, bytes);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
