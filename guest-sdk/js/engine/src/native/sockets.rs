//! Name lookups and TCP connections over `wasi:sockets`, and their upgrade to TLS.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::rc::Rc;

use rquickjs::{Ctx, Error, Result};
use wasip2::sockets::network::{ErrorCode, IpAddress, IpSocketAddress, Ipv4SocketAddress, Ipv6SocketAddress};
use wasip2::sockets::tcp::TcpSocket;

use super::io::{self, Resource};
use super::throw;

#[rquickjs::module(rename_types = "camelCase")]
pub(super) mod functions {
    use std::net::{IpAddr, SocketAddr};
    use std::rc::Rc;

    use rquickjs::convert::List;
    use rquickjs::{Ctx, Result};
    use wasip2::sockets::instance_network::instance_network;
    use wasip2::sockets::ip_name_lookup::resolve_addresses;
    use wasip2::sockets::network::{ErrorCode, IpAddressFamily};
    use wasip2::sockets::tcp::ShutdownType;
    use wasip2::sockets::tcp_create_socket::create_tcp_socket;

    use super::{error, from_wasi, ip_from_wasi, socket, to_wasi};
    use crate::bindings::jobq::handler::tls::{self, Connection, Options, TlsError};
    use crate::native::io::{self, Resource};
    use crate::native::throw;

    /// Returns 4 or 6 if `text` is an IP address, and otherwise 0.
    #[rquickjs::function]
    pub fn ip_version(text: String) -> u8 {
        match text.parse() {
            Ok(IpAddr::V4(_)) => 4,
            Ok(IpAddr::V6(_)) => 6,
            Err(_) => 0,
        }
    }

    #[rquickjs::function]
    pub fn start_lookup(ctx: Ctx<'_>, name: String) -> Result<u32> {
        let lookup = resolve_addresses(&instance_network(), &name).map_err(|code| error(&ctx, code))?;
        Ok(io::open(Resource::Lookup(lookup)))
    }

    /// Returns the addresses of a lookup that is ready.
    #[rquickjs::function]
    pub fn finish_lookup(ctx: Ctx<'_>, id: u32) -> Result<Vec<String>> {
        let addresses = io::with(id, |resource| {
            let Resource::Lookup(lookup) = resource else { return None };
            let addresses = std::iter::from_fn(|| lookup.resolve_next_address().transpose());
            Some(addresses.collect::<std::result::Result<Vec<_>, _>>())
        })?;
        let addresses = addresses.map_err(|code| error(&ctx, code))?;
        Ok(addresses.into_iter().map(|address| ip_from_wasi(address).to_string()).collect())
    }

    #[rquickjs::function]
    pub fn start_connect(ctx: Ctx<'_>, address: String, port: u16) -> Result<u32> {
        let address: IpAddr = address.parse().map_err(|_| error(&ctx, ErrorCode::InvalidArgument))?;
        let family = if address.is_ipv4() { IpAddressFamily::Ipv4 } else { IpAddressFamily::Ipv6 };
        let socket = create_tcp_socket(family).map_err(|code| error(&ctx, code))?;
        let peer = to_wasi(SocketAddr::new(address, port));
        socket.start_connect(&instance_network(), peer).map_err(|code| error(&ctx, code))?;
        Ok(io::open(Resource::Socket(Rc::new(socket))))
    }

    /// Returns the ids of the input and output streams of a socket that is ready, and its local address and port.
    #[rquickjs::function]
    pub fn finish_connect(ctx: Ctx<'_>, id: u32) -> Result<List<(u32, u32, String, u16)>> {
        let socket = socket(id)?;
        let (input, output) = socket.finish_connect().map_err(|code| error(&ctx, code))?;
        let input = Resource::Input { stream: input, _parent: socket.clone() };
        let output = Resource::Output { stream: output, _socket: Rc::clone(&socket) };
        let local = from_wasi(socket.local_address().map_err(|code| error(&ctx, code))?);
        Ok(List((io::open(input), io::open(output), local.ip().to_string(), local.port())))
    }

    #[rquickjs::function]
    pub fn stop_sending(ctx: Ctx<'_>, id: u32) -> Result<()> {
        socket(id)?.shutdown(ShutdownType::Send).map_err(|code| error(&ctx, code))
    }

    #[rquickjs::function]
    pub fn set_keep_alive(ctx: Ctx<'_>, id: u32, is_enabled: bool, idle_ms: u32) -> Result<()> {
        let socket = socket(id)?;
        if idle_ms > 0 {
            socket.set_keep_alive_idle_time(u64::from(idle_ms) * 1_000_000).map_err(|code| error(&ctx, code))?;
        }
        socket.set_keep_alive_enabled(is_enabled).map_err(|code| error(&ctx, code))
    }

    /// Blocks until the host has upgraded a connection to TLS.
    #[rquickjs::function]
    pub fn start_tls(ctx: Ctx<'_>, id: u32, server_name: Option<String>, trusted_roots: Option<String>) -> Result<()> {
        let socket = socket(id)?;
        let local = from_wasi(socket.local_address().map_err(|code| error(&ctx, code))?);
        let remote = from_wasi(socket.remote_address().map_err(|code| error(&ctx, code))?);
        let connection = Connection {
            local_port: local.port(),
            remote_address: remote.ip().to_string(),
            remote_port: remote.port(),
        };
        tls::start(&connection, &Options { server_name, trusted_roots }).map_err(|error| match error {
            TlsError::Invalid(reason) => throw(&ctx, "invalid", reason),
            TlsError::Certificate(reason) => throw(&ctx, "certificate", reason),
            TlsError::Handshake(reason) => throw(&ctx, "handshake", reason),
        })
    }
}

fn socket(id: u32) -> Result<Rc<TcpSocket>> {
    io::with(id, |resource| match resource {
        Resource::Socket(socket) => Some(Rc::clone(socket)),
        _ => None,
    })
}

/// Throws an error whose tag is the code's name in WIT, such as `access-denied`.
fn error(ctx: &Ctx<'_>, code: ErrorCode) -> Error {
    throw(ctx, code.name(), ())
}

fn ip_from_wasi(address: IpAddress) -> IpAddr {
    match address {
        IpAddress::Ipv4(octets) => <[u8; 4]>::from(octets).into(),
        IpAddress::Ipv6(segments) => Ipv6Addr::from(<[u16; 8]>::from(segments)).into(),
    }
}

fn from_wasi(address: IpSocketAddress) -> SocketAddr {
    match address {
        IpSocketAddress::Ipv4(v4) => SocketAddr::new(ip_from_wasi(IpAddress::Ipv4(v4.address)), v4.port),
        IpSocketAddress::Ipv6(v6) => SocketAddr::new(ip_from_wasi(IpAddress::Ipv6(v6.address)), v6.port),
    }
}

fn to_wasi(address: SocketAddr) -> IpSocketAddress {
    let port = address.port();
    match address.ip() {
        IpAddr::V4(ip) => IpSocketAddress::Ipv4(Ipv4SocketAddress { port, address: ip.octets().into() }),
        IpAddr::V6(ip) => {
            IpSocketAddress::Ipv6(Ipv6SocketAddress { port, address: ip.segments().into(), flow_info: 0, scope_id: 0 })
        }
    }
}
