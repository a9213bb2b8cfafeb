//! Reserves a TCP port without listening on it.

use std::net::{Ipv4Addr, SocketAddr};

use socket2::{Domain, Socket, Type};

/// A port of 127.0.0.1 that the kernel assigns to nobody else until this is dropped.
///
/// Connections to it are refused. On Linux, a server that sets `SO_REUSEADDR` can still listen on it by number.
pub struct ReservedPort(Socket);

impl ReservedPort {
    /// Reserves a free port.
    pub fn any() -> Self {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        socket.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into()).unwrap();
        socket.set_reuse_address(true).unwrap();
        Self(socket)
    }

    /// The reserved address.
    pub fn address(&self) -> SocketAddr {
        self.0.local_addr().unwrap().as_socket().unwrap()
    }
}
