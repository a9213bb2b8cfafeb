//! Connects to an origin: resolves its name once, checks the addresses, and connects only to those.

use std::fmt::Display;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};
use tokio_rustls::client::TlsStream;

use super::connection::Opened;
use super::errors::{Failure, SendError};
use super::policy::HttpPolicy;
use super::proxy;
use crate::grants::SocketBuffers;
use crate::grants::origin::{Host, HttpProxy, Origin, Scheme};
use crate::imports::network::{HTTP2, Network, OWN_ADDRESS, Protocol, TcpStream, TlsFailure, interleaved};

/// How long one address is tried before the next one is tried in parallel.
const STAGGER: Duration = Duration::from_millis(250);

/// Connects to `origin`, including the TLS handshake, before `end`.
pub(super) async fn connect(
    origin: &Origin,
    policy: &HttpPolicy,
    network: &Network,
    end: Instant,
) -> Result<Opened, SendError> {
    let proxy = if policy.is_internal(origin) { None } else { network.options.proxy.as_ref() };
    let (tcp, address) = match proxy {
        Some(proxy) => (to_proxy(proxy, origin, policy, network, end).await?, None),
        None => direct(origin, policy, network, end).await?,
    };
    match origin.scheme {
        Scheme::Http => Ok(Opened { stream: Box::new(tcp), address, http2: false, absolute: proxy.is_some() }),
        Scheme::Https => {
            let (stream, http2) = secure(tcp, origin, policy, network, end).await?;
            Ok(Opened { stream: Box::new(stream), address, http2, absolute: false })
        }
    }
}

/// Connects to `origin` without a proxy. Also returns the peer's address, if it came from a DNS lookup.
async fn direct(
    origin: &Origin,
    policy: &HttpPolicy,
    network: &Network,
    end: Instant,
) -> Result<(TcpStream, Option<IpAddr>), SendError> {
    if let Some(addresses) = origin.host.fixed_addresses() {
        return Ok((open(&addresses, origin.port, origin, policy, network, end).await?, None));
    }
    let found = permitted(&origin.host.to_string(), origin, policy, network, end).await?;
    check_not_own_api(origin, &found, policy, network)?;
    let tcp = open(&found, origin.port, origin, policy, network, end).await?;
    let address = tcp.peer_addr().ok().map(|peer| peer.ip());
    Ok((tcp, address))
}

pub(super) fn check_not_own_api(
    origin: &Origin,
    addresses: &[IpAddr],
    policy: &HttpPolicy,
    network: &Network,
) -> Result<(), SendError> {
    if addresses.iter().any(|address| network.is_own_api(SocketAddr::new(*address, origin.port))) {
        return Err(policy.deny(Failure::Denied, origin, OWN_ADDRESS));
    }
    Ok(())
}

/// Connects to the proxy, which resolves the name of `origin` itself. For HTTPS, also opens a tunnel to `origin`.
async fn to_proxy(
    proxy: &HttpProxy,
    origin: &Origin,
    policy: &HttpPolicy,
    network: &Network,
    end: Instant,
) -> Result<TcpStream, SendError> {
    let target = format!("the proxy {proxy}");
    let addresses = match &proxy.0.host {
        Host::Address(address) => vec![*address],
        Host::Name(name) => interleaved(resolved(name, policy, network, end).await?),
    };
    let mut tcp = open(&addresses, proxy.0.port, &target, policy, network, end).await?;
    if origin.scheme == Scheme::Https {
        let tunnelled = timeout_at(end, proxy::tunnel(&mut tcp, proxy, origin)).await;
        tunnelled.map_err(|_| SendError::connect_timeout(&target))??;
    }
    Ok(tcp)
}

async fn open(
    addresses: &[IpAddr],
    port: u16,
    target: impl Display,
    policy: &HttpPolicy,
    network: &Network,
    end: Instant,
) -> Result<TcpStream, SendError> {
    let connecting = timeout_at(end, connect_to_any(addresses, port, policy.buffers, network));
    let tcp = connecting.await.map_err(|_| SendError::connect_timeout(&target))?;
    tcp.map_err(|error| SendError::connect(&target, &error))
}

async fn resolved(name: &str, policy: &HttpPolicy, network: &Network, end: Instant) -> Result<Vec<IpAddr>, SendError> {
    let found = timeout_at(end, network.resolve(&policy.job_type, name)).await;
    let found = found.map_err(|_| SendError::new(Failure::DnsTimeout, format!("cannot resolve {name} in time")))?;
    let found = found.map_err(|error| SendError::new(Failure::Dns, format!("cannot resolve {name}: {error}")))?;
    if found.is_empty() {
        return Err(SendError::new(Failure::Dns, format!("cannot resolve {name}: it has no address")));
    }
    Ok(found)
}

/// Returns the addresses of `name` that are public or explicitly granted, alternating between IPv6 and IPv4.
async fn permitted(
    name: &str,
    origin: &Origin,
    policy: &HttpPolicy,
    network: &Network,
    end: Instant,
) -> Result<Vec<IpAddr>, SendError> {
    let found = resolved(name, policy, network, end).await?;
    let (allowed, refused): (Vec<_>, Vec<_>) = found.into_iter().partition(|address| policy.permits(origin, *address));
    if allowed.is_empty()
        && let Some(address) = refused.first()
    {
        return Err(policy.refuse_reserved(origin, *address));
    }
    Ok(interleaved(allowed))
}

/// Tries `addresses` in order, [`STAGGER`] apart, and returns the first connection that succeeds. The other tries are
/// aborted.
async fn connect_to_any(
    addresses: &[IpAddr],
    port: u16,
    buffers: SocketBuffers,
    network: &Network,
) -> io::Result<TcpStream> {
    let mut waiting = addresses.iter();
    let mut tries = JoinSet::new();
    let mut last = io::Error::from(io::ErrorKind::NotFound);
    loop {
        let next = waiting.next();
        if let Some(address) = next {
            tries.spawn(network.connect(SocketAddr::new(*address, port), buffers));
        }
        let tried = tokio::select! {
            biased;
            tried = tries.join_next() => tried,
            () = sleep(STAGGER), if next.is_some() => continue,
        };
        match tried {
            Some(Ok(Ok(stream))) => return Ok(stream),
            Some(Ok(Err(error))) => last = error,
            Some(Err(error)) => last = io::Error::other(error),
            None => return Err(last),
        }
    }
}

/// Starts TLS on `tcp`. Also returns whether the server chose HTTP/2.
async fn secure(
    tcp: TcpStream,
    origin: &Origin,
    policy: &HttpPolicy,
    network: &Network,
    end: Instant,
) -> Result<(TlsStream<TcpStream>, bool), SendError> {
    let stream = match network.secure(Protocol::Http, &origin.host, tcp, end).await {
        Ok(stream) => stream,
        Err(reason) => {
            let error = SendError::new(failure(&reason), reason.about(origin));
            if !matches!(reason, TlsFailure::Name | TlsFailure::Timeout) {
                policy.log(&error);
            }
            return Err(error);
        }
    };
    let http2 = stream.get_ref().1.alpn_protocol() == Some(HTTP2);
    Ok((stream, http2))
}

const fn failure(reason: &TlsFailure) -> Failure {
    match reason {
        TlsFailure::Authorities(_) => Failure::Authorities,
        TlsFailure::Name => Failure::Url,
        TlsFailure::Certificate(_) => Failure::Certificate,
        TlsFailure::Timeout => Failure::HandshakeTimeout,
        TlsFailure::Protocol(_) => Failure::Handshake,
    }
}
