//! Opens connections to a daemon, directly or through a proxy.

use std::error::Error;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use anyhow::Context as _;
use hyper::Uri;
use hyper::rt::{Read, ReadBufCursor, Write};
use hyper_rustls::{ConfigBuilderExt as _, HttpsConnector, HttpsConnectorBuilder, MaybeHttpsStream};
use hyper_util::client::legacy::connect::proxy::{SocksV4, SocksV5, Tunnel};
use hyper_util::client::legacy::connect::{Connected, Connection, HttpConnector};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};
use tower_service::Service;

use super::proxy::Proxy;

/// How long a connection may take to open, including a proxy's handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

type BoxError = Box<dyn Error + Send + Sync>;

/// Adds TLS to a [`Route`] if the daemon's URL asks for it.
pub(super) type Connector = HttpsConnector<Route>;

/// Returns a connector that trusts the system's certificates. A machine that only uses plain HTTP doesn't need any.
#[expect(deprecated, reason = "ring lacks post-quantum key exchange; see docs/reference/security.md")]
pub(super) fn connector(daemon: &Uri, proxy: Option<Proxy>) -> anyhow::Result<Connector> {
    let tls =
        ClientConfig::builder_with_provider(ring::default_provider().into()).with_safe_default_protocol_versions()?;
    let tls = if is_secure(daemon) || proxy.as_ref().is_some_and(|proxy| is_secure(&proxy.address)) {
        tls.with_native_roots().context("cannot read the system's certificates")?
    } else {
        tls.with_root_certificates(RootCertStore::empty())
    };
    let tls = tls.with_no_client_auth();
    let with_tls = || HttpsConnectorBuilder::new().with_tls_config(tls.clone()).https_or_http().enable_http1();

    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    tcp.set_nodelay(true);
    tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));
    let route = match proxy {
        Some(proxy) => Route::Through(Box::new(proxy), with_tls().wrap_connector(tcp)),
        None => Route::Direct(tcp),
    };
    Ok(with_tls().wrap_connector(route))
}

pub(super) fn is_secure(url: &Uri) -> bool {
    url.scheme_str() == Some("https")
}

/// Returns whether `proxy` reads and forwards each request to `daemon`, instead of opening a tunnel.
pub(super) fn forwards(proxy: &Proxy, daemon: &Uri) -> bool {
    matches!(proxy.scheme(), "http" | "https") && !is_secure(daemon)
}

/// The way to a daemon.
#[derive(Clone)]
pub(super) enum Route {
    Direct(HttpConnector),
    Through(Box<Proxy>, HttpsConnector<HttpConnector>),
}

impl Route {
    async fn open(self, daemon: Uri) -> Result<Stream, BoxError> {
        match self {
            Self::Direct(mut tcp) => {
                Ok(Stream { io: MaybeHttpsStream::Http(tcp.call(daemon).await?), is_forwarded: false })
            }
            Self::Through(proxy, to_proxy) => {
                let is_forwarded = forwards(&proxy, &daemon);
                let reason = match tokio::time::timeout(CONNECT_TIMEOUT, open_through(&proxy, to_proxy, daemon)).await {
                    Ok(Ok(io)) => return Ok(Stream { io, is_forwarded }),
                    Ok(Err(error)) => anyhow::Error::from_boxed(error).root_cause().to_string(),
                    Err(_) => format!("timed out after {} s", CONNECT_TIMEOUT.as_secs()),
                };
                Err(format!("cannot connect through {proxy}: {reason}").into())
            }
        }
    }
}

async fn open_through(proxy: &Proxy, mut to_proxy: HttpsConnector<HttpConnector>, daemon: Uri) -> Result<Io, BoxError> {
    let address = proxy.address.clone();
    if forwards(proxy, &daemon) {
        return to_proxy.call(address).await;
    }
    match proxy.scheme() {
        scheme @ ("socks4" | "socks4a") => {
            let mut socks = SocksV4::new(address, to_proxy).local_dns(scheme == "socks4");
            Ok(socks.call(daemon).await?)
        }
        scheme @ ("socks5" | "socks5h") => {
            let mut socks = SocksV5::new(address, to_proxy).local_dns(scheme == "socks5");
            if let Some((user, password)) = proxy.intercept.raw_auth() {
                socks = socks.with_auth(user.to_owned(), password.to_owned());
            }
            Ok(socks.call(daemon).await?)
        }
        _ => {
            let mut tunnel = Tunnel::new(address, to_proxy);
            if let Some(authorization) = proxy.intercept.basic_auth() {
                tunnel = tunnel.with_auth(authorization.clone());
            }
            Ok(tunnel.call(daemon).await?)
        }
    }
}

impl Service<Uri> for Route {
    type Response = Stream;
    type Error = BoxError;
    type Future = Pin<Box<dyn Future<Output = Result<Stream, BoxError>> + Send>>;

    /// The connectors that a route calls are always ready.
    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, daemon: Uri) -> Self::Future {
        Box::pin(self.clone().open(daemon))
    }
}

type Io = MaybeHttpsStream<TokioIo<TcpStream>>;

/// A connection, which tells hyper whether to send absolute URLs.
pub(super) struct Stream {
    io: Io,
    /// See [`forwards`].
    is_forwarded: bool,
}

impl Connection for Stream {
    fn connected(&self) -> Connected {
        self.io.connected().proxy(self.is_forwarded)
    }
}

impl Read for Stream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: ReadBufCursor<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_read(cx, buf)
    }
}

impl Write for Stream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.io.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(cx)
    }
}
