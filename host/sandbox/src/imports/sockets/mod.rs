//! `wasi:sockets`: TCP connections to the granted peers, and nothing else.
//!
//! A socket costs nothing until it connects. UDP, binding and listening are denied.
//!
//! A connection passes through four modules. `lookup` resolves a granted name. `policy` remembers the name's addresses,
//! and checks the address that the guest connects to. `connect` connects, and starts TLS if the grant says so. The
//! guest then reads and writes through `connection`, and may start TLS later through `upgrade`.

mod connect;
mod connection;
mod gate;
mod idle;
mod keep_alive;
mod lookup;
mod policy;
mod socket;
mod transport;
mod unsent;
mod upgrade;

use wasmtime::component::{HasData, Linker, Resource};
use wasmtime_wasi::p2::bindings::sockets::network::{self, ErrorCode, HostNetwork, IpAddressFamily, Network};
use wasmtime_wasi::p2::bindings::sockets::{ip_name_lookup, tcp, tcp_create_socket, udp_create_socket};
use wasmtime_wasi::p2::{SocketError, SocketResult, UdpSocket};
use wasmtime_wasi::sockets::WasiSocketsCtxView;

pub(crate) use self::gate::SocketGate;
pub(super) use self::socket::Shutdown;

/// The sockets of one guest.
pub(crate) struct Sockets<'a> {
    pub(crate) inner: WasiSocketsCtxView<'a>,
    pub(crate) gate: &'a mut SocketGate,
}

/// Gives the linker access to [`Sockets`].
struct HasSockets;

impl HasData for HasSockets {
    type Data<'a> = Sockets<'a>;
}

/// Replaces wasmtime-wasi's socket functions with jobq's. `linker` must allow shadowing.
pub(super) fn add_to_linker<T: Send + 'static>(
    linker: &mut Linker<T>,
    sockets: fn(&mut T) -> Sockets<'_>,
) -> wasmtime::Result<()> {
    tcp::add_to_linker::<_, HasSockets>(linker, sockets)?;
    tcp_create_socket::add_to_linker::<_, HasSockets>(linker, sockets)?;
    udp_create_socket::add_to_linker::<_, HasSockets>(linker, sockets)?;
    ip_name_lookup::add_to_linker::<_, HasSockets>(linker, sockets)
}

impl network::Host for Sockets<'_> {
    fn convert_error_code(&mut self, error: SocketError) -> wasmtime::Result<ErrorCode> {
        self.inner.convert_error_code(error)
    }

    fn network_error_code(&mut self, error: Resource<wasmtime::Error>) -> wasmtime::Result<Option<ErrorCode>> {
        self.inner.network_error_code(error)
    }
}

impl HostNetwork for Sockets<'_> {
    fn drop(&mut self, network: Resource<Network>) -> wasmtime::Result<()> {
        HostNetwork::drop(&mut self.inner, network)
    }
}

impl udp_create_socket::Host for Sockets<'_> {
    async fn create_udp_socket(&mut self, _: IpAddressFamily) -> SocketResult<Resource<UdpSocket>> {
        Err(self.deny_udp().into())
    }
}

impl Sockets<'_> {
    pub(super) fn deny_udp(&self) -> ErrorCode {
        self.gate.deny("denied a UDP socket: only TCP connections can be granted")
    }
}
