//! The network state that all attempts share: the resolver, the connector, TLS, and the HTTP connection pool.
//!
//! Every lookup and every connection of a guest passes through [`Network`].

mod connector;
mod resolve;
mod stream;
mod tls;
mod trusted_roots;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::OnceCell;
use tokio::time::Instant;
use tokio_rustls::client::TlsStream;

pub use self::connector::Connector;
use self::connector::SystemConnector;
use self::resolve::Lookups;
pub(super) use self::resolve::interleaved;
pub use self::resolve::{Resolver, SystemResolver};
pub(super) use self::stream::TcpStream;
use self::tls::{Authorities, TlsConfigs};
pub(super) use self::tls::{HTTP2, Protocol, TlsFailure};
pub(super) use self::trusted_roots::TrustedRoots;
use super::http::pool::Pool;
use crate::grants::SocketBuffers;
use crate::grants::address::reaches;
use crate::grants::origin::{Host, HttpProxy};

/// The reason given when a connection to the daemon's own API is denied.
pub(super) const OWN_ADDRESS: &str = "it is the daemon's own address, which gives full control while no tokens are set; create one with `jobq token new NAME`";

/// How guests reach the network.
#[derive(Clone)]
pub struct NetworkOptions {
    /// The resolver for host names. Default: the system's.
    pub resolver: Arc<dyn Resolver>,
    /// What opens connections. Default: the system's network.
    pub connector: Arc<dyn Connector>,
    /// The proxy for HTTP requests, or `None` to connect directly. Requests to private hosts and private addresses
    /// bypass it. Proxy environment variables are ignored.
    pub proxy: Option<HttpProxy>,
    /// DER-encoded certificate authorities to trust in addition to the system's.
    pub authorities: Vec<Vec<u8>>,
}

impl Default for NetworkOptions {
    fn default() -> Self {
        Self {
            resolver: Arc::new(SystemResolver),
            connector: Arc::new(SystemConnector),
            proxy: None,
            authorities: Vec::new(),
        }
    }
}

impl NetworkOptions {
    /// Returns the default options with an optional proxy.
    pub fn through(proxy: Option<HttpProxy>) -> Self {
        Self { proxy, ..Self::default() }
    }
}

/// The resolver, TLS configurations and idle HTTP connections that all of a daemon's attempts share.
pub(crate) struct Network {
    pub(super) options: NetworkOptions,
    pub(super) pool: Arc<Pool>,
    lookups: Lookups,
    pub(crate) unauthenticated_api: Mutex<Option<SocketAddr>>,
    /// The TLS configurations. They are loaded on first use, because the system's store has hundreds of certificates.
    tls: OnceCell<TlsConfigs>,
}

impl Network {
    pub(crate) fn new(options: NetworkOptions) -> Self {
        Self {
            options,
            pool: Arc::default(),
            lookups: Lookups::default(),
            unauthenticated_api: Mutex::default(),
            tls: OnceCell::new(),
        }
    }

    /// Resolves `name`. Waits first if `job_type` already has its maximum number of lookups in progress.
    pub(super) async fn resolve(&self, job_type: &str, name: &str) -> io::Result<Vec<IpAddr>> {
        self.lookups.resolve(Arc::clone(&self.options.resolver), job_type, name.to_owned()).await
    }

    /// Connects to `address`, which the caller has checked against the grants.
    pub(super) fn connect(
        &self,
        address: SocketAddr,
        buffers: SocketBuffers,
    ) -> impl Future<Output = io::Result<TcpStream>> + use<> {
        let connector = Arc::clone(&self.options.connector);
        async move { TcpStream::new(connector.connect(address).await?, buffers) }
    }

    /// Returns whether `address` leads to jobq's own API and the API requires no token.
    pub(super) fn is_own_api(&self, address: SocketAddr) -> bool {
        self.unauthenticated_api.lock().is_some_and(|listener| reaches(address, listener))
    }

    /// Performs a TLS handshake, which must finish by the deadline `end`. The server's certificate must be valid for
    /// `host`.
    pub(super) async fn secure(
        &self,
        protocol: Protocol,
        host: &Host,
        tcp: TcpStream,
        end: Instant,
    ) -> Result<TlsStream<TcpStream>, TlsFailure> {
        let configs = self.tls_configs().await.map_err(TlsFailure::Authorities)?;
        tls::handshake(configs.of(protocol), Authorities::System, host, tcp, end).await
    }

    /// Returns the DER certificates of the authorities that [`secure`](Self::secure) trusts.
    pub(super) async fn system_roots(&self) -> Result<Vec<Vec<u8>>, String> {
        let configs = self.tls_configs().await?;
        Ok(configs.roots.iter().map(|root| root.to_vec()).collect())
    }

    async fn tls_configs(&self) -> Result<&TlsConfigs, String> {
        self.tls.get_or_try_init(|| tls::load(self.options.authorities.clone())).await
    }
}
