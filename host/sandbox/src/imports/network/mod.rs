//! The network as all attempts share it: the resolver, the addresses that names may lead to, TLS, and the pool of HTTP
//! connections.

mod address;
mod resolve;
mod tls;

use std::sync::Arc;

use tokio::net::TcpStream;
use tokio::sync::OnceCell;
use tokio::time::Instant;
use tokio_rustls::client::TlsStream;

pub(super) use self::address::reserved;
pub(super) use self::resolve::interleaved;
pub use self::resolve::{Resolver, SystemResolver};
use self::tls::TlsConfigs;
pub(super) use self::tls::{HTTP2, Protocol, TlsFailure};
use super::http::pool::Pool;
use crate::grants::origin::{Host, HttpProxy};

/// How guests reach the network.
#[derive(Clone)]
pub struct NetworkOptions {
    /// Resolves names.
    pub resolver: Arc<dyn Resolver>,
    /// The proxy for HTTP requests; `None` connects directly. The variables of the environment are ignored.
    pub proxy: Option<HttpProxy>,
    /// Certificate authorities (DER) that are trusted besides those of the system.
    pub authorities: Vec<Vec<u8>>,
}

impl Default for NetworkOptions {
    fn default() -> Self {
        Self { resolver: Arc::new(SystemResolver), proxy: None, authorities: Vec::new() }
    }
}

impl NetworkOptions {
    /// The network of the system, through a proxy if there is one.
    pub fn through(proxy: Option<HttpProxy>) -> Self {
        Self { proxy, ..Self::default() }
    }
}

/// One for a daemon.
pub(crate) struct Network {
    pub(super) options: NetworkOptions,
    pub(super) pool: Arc<Pool>,
    /// Loaded for the first TLS connection, because the system's store has hundreds of certificates.
    tls: OnceCell<TlsConfigs>,
}

impl Network {
    pub(crate) fn new(options: NetworkOptions) -> Self {
        Self { options, pool: Arc::default(), tls: OnceCell::new() }
    }

    /// Starts TLS with `host` before `end`; its certificate must be for that name or address.
    pub(super) async fn secure(
        &self,
        protocol: Protocol,
        host: &Host,
        tcp: TcpStream,
        end: Instant,
    ) -> Result<TlsStream<TcpStream>, TlsFailure> {
        let configs = self.tls.get_or_try_init(|| tls::load(self.options.authorities.clone())).await;
        let configs = configs.map_err(TlsFailure::Authorities)?;
        tls::handshake(configs.of(protocol), host, tcp, end).await
    }
}
