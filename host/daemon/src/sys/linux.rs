//! Finds the owner of a socket, and reads a file's access control list.

use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::LazyLock;

use rustix::io::Errno;
use rustix::net::{AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink};

pub(crate) const KNOWS_SOCKET_OWNERS: bool = true;

/// The constants and layouts in this file are those of sock_diag(7) and netlink(7).
const SOCK_DIAG_BY_FAMILY: u16 = 20;
const NLM_F_REQUEST: u16 = 1;
const IPPROTO_TCP: u8 = 6;
const REQUEST_BYTES: u32 = 72;

/// The offsets of `idiag_dport`, `idiag_uid` and `idiag_inode` in a response.
const PEER_PORT: usize = 22;
const UID: usize = 80;
const INODE: usize = 84;

/// The id that stands for every user who isn't mapped into this process's user namespace, if there are any.
static UNMAPPED: LazyLock<Option<u32>> = LazyLock::new(|| {
    let map = fs::read_to_string("/proc/self/uid_map").ok()?;
    if map.split_whitespace().eq(["0", "0", "4294967295"]) {
        return None;
    }
    let configured = fs::read_to_string("/proc/sys/kernel/overflowuid").ok();
    Some(configured.and_then(|id| id.trim().parse().ok()).unwrap_or(65_534))
});

struct Socket {
    uid: u32,
    /// 0 once its process has closed it. Its `uid` may then be 0 too, whoever owned it.
    inode: u64,
}

/// Returns the user who owns the open TCP socket at `address` that is connected to `peer`. This may block.
pub(crate) fn socket_owner(address: SocketAddr, peer: SocketAddr) -> Option<u32> {
    // A service manager may forbid netlink, and a kernel may lack the module.
    let socket = ask_kernel(address, peer).ok().flatten().or_else(|| search_tables(address, peer))?;
    if socket.inode == 0 || Some(socket.uid) == *UNMAPPED { None } else { Some(socket.uid) }
}

/// Looks up the one socket, which takes microseconds.
fn ask_kernel(address: SocketAddr, peer: SocketAddr) -> Result<Option<Socket>, Errno> {
    let family = if address.ip().to_canonical().is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
    let mut request = Vec::new();
    request.extend(REQUEST_BYTES.to_ne_bytes());
    request.extend(SOCK_DIAG_BY_FAMILY.to_ne_bytes());
    request.extend(NLM_F_REQUEST.to_ne_bytes());
    request.extend([0; 8]);
    request.extend([family.as_raw() as u8, IPPROTO_TCP, 0, 0]);
    // Any state.
    request.extend([0xff; 4]);
    request.extend(address.port().to_be_bytes());
    request.extend(peer.port().to_be_bytes());
    for end in [address, peer] {
        let mut octets = octets(end.ip().to_canonical());
        octets.resize(16, 0);
        request.extend(octets);
    }
    // Any interface, and no cookie.
    request.extend([0; 4]);
    request.extend([0xff; 8]);

    let kernel = rustix::net::socket_with(
        AddressFamily::NETLINK,
        SocketType::DGRAM,
        SocketFlags::CLOEXEC,
        Some(netlink::SOCK_DIAG),
    )?;
    rustix::net::send(&kernel, &request, SendFlags::empty())?;
    let mut response = [0; 1024];
    rustix::net::recv(&kernel, &mut response[..], RecvFlags::DONTWAIT)?;
    // Without such a connection, the kernel answers with an error, or with a socket that listens at `address`.
    if response[4..6] != SOCK_DIAG_BY_FAMILY.to_ne_bytes() || response[PEER_PORT..][..2] != peer.port().to_be_bytes() {
        return Ok(None);
    }
    let number = |offset: usize| response[offset..].first_chunk().copied().map(u32::from_ne_bytes);
    Ok(number(UID).zip(number(INODE)).map(|(uid, inode)| Socket { uid, inode: inode.into() }))
}

/// Reads the lists of all sockets, which takes milliseconds. An IPv6 socket can have an IPv4 connection.
fn search_tables(address: SocketAddr, peer: SocketAddr) -> Option<Socket> {
    let as_ipv6 = |ip: IpAddr| match ip {
        IpAddr::V4(ip) => ip.to_ipv6_mapped().into(),
        ip => ip,
    };
    let tables: [(&str, &dyn Fn(IpAddr) -> IpAddr); 2] =
        [("/proc/self/net/tcp", &|ip| ip.to_canonical()), ("/proc/self/net/tcp6", &as_ipv6)];
    tables.into_iter().find_map(|(file, convert)| {
        let ends = [address, peer].map(|end| table_entry(convert(end.ip()), end.port()));
        let table = fs::read_to_string(file).ok()?;
        let mut rows = table.lines().map(|line| Vec::from_iter(line.split_whitespace()));
        let row = rows.find(|row| row.get(1..3).is_some_and(|found| *found == ends))?;
        Some(Socket { uid: row.get(7)?.parse().ok()?, inode: row.get(9)?.parse().ok()? })
    })
}

/// Writes one end of a connection as those tables do.
fn table_entry(ip: IpAddr, port: u16) -> String {
    let octets = octets(ip);
    let words = octets.as_chunks().0.iter().map(|word| format!("{:08X}", u32::from_ne_bytes(*word)));
    format!("{}:{port:04X}", words.collect::<String>())
}

fn octets(ip: IpAddr) -> Vec<u8> {
    match ip {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    }
}

/// Returns the access control list of `path` as the kernel encodes it, if it has one.
pub(crate) fn access_list(path: &Path) -> Option<Vec<u8>> {
    let mut list = vec![0; 64 << 10];
    let len = rustix::fs::getxattr(path, "system.posix_acl_access", &mut list[..]).ok()?;
    list.truncate(len);
    Some(list)
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn both_lookups_find_the_owner_of_an_open_socket_and_none_of_a_closed_one() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = listener.local_addr().unwrap();
        for target in [server, SocketAddr::new("::ffff:127.0.0.1".parse().unwrap(), server.port())] {
            // A machine may have no IPv6.
            let Ok(client) = TcpStream::connect(target) else { continue };
            let (_accepted, address) = listener.accept().unwrap();
            let own = rustix::process::geteuid().as_raw();
            assert_eq!(socket_owner(address, server), Some(own));
            assert_eq!(search_tables(address, server).unwrap().uid, own);

            drop(client);
            assert_eq!(socket_owner(address, server), None);
        }
    }
}
