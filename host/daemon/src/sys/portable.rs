//! For systems that don't say who owns the other end of a TCP connection.

use std::net::SocketAddr;
use std::path::Path;

pub(crate) const KNOWS_SOCKET_OWNERS: bool = false;

pub(crate) const fn socket_owner(_address: SocketAddr, _peer: SocketAddr) -> Option<u32> {
    None
}

pub(crate) const fn access_list(_path: &Path) -> Option<Vec<u8>> {
    None
}
