//! Proves the grants of TCP: does what the payload says, one operation after another. Each gives a string: what it read,
//! "ok", or "error: …" with the code of WASI.

use std::net::IpAddr;

use guests::tls::{self, TlsError};
use guests::{Job, JobError};
use wasip2::io::streams::{InputStream, OutputStream, StreamError};
use wasip2::sockets::instance_network::instance_network;
use wasip2::sockets::ip_name_lookup::resolve_addresses;
use wasip2::sockets::network::{
    ErrorCode, IpAddress, IpAddressFamily, IpSocketAddress, Ipv4SocketAddress, Ipv6SocketAddress,
};
use wasip2::sockets::tcp::{ShutdownType, TcpSocket};
use wasip2::sockets::tcp_create_socket::create_tcp_socket;
use wasip2::sockets::udp_create_socket::create_udp_socket;

guests::handler!(operate);

/// Bytes that are written or read at once.
const CHUNK: usize = 4096;

#[derive(serde::Deserialize)]
#[serde(rename_all = "lowercase", tag = "op")]
enum Operation {
    /// Looks the name up and connects to its first address. The operations below use the latest connection.
    Connect {
        to: String,
    },
    /// The addresses of a name.
    Lookup {
        name: String,
    },
    Send {
        text: String,
    },
    /// Sends this many bytes.
    Flood {
        bytes: usize,
    },
    /// Writes without blocking until the host takes no more; the result is the number of bytes.
    Stuff,
    /// What comes next.
    Receive,
    /// Reads at most this many bytes of what comes next.
    Read {
        bytes: u64,
    },
    /// Upgrades the connection to TLS. `padding` line breaks are appended to `roots`, and `local_port` replaces the
    /// connection's own.
    Upgrade {
        name: Option<String>,
        roots: Option<String>,
        #[serde(default)]
        padding: usize,
        local_port: Option<u16>,
    },
    /// The host's certificate authorities, in hexadecimal.
    Roots,
    /// Makes the oldest connection the latest.
    Rotate,
    /// The number of bytes until the peer closes.
    Drain,
    /// Ends the own direction.
    Shutdown,
    Close,
    /// Opens this many connections and keeps them; the result is their number.
    Connections {
        to: String,
        count: usize,
    },
    /// Creates this many sockets and keeps them; the result is their number.
    Sockets {
        count: usize,
    },
    Udp,
    Bind {
        to: String,
    },
    Listen,
}

/// The streams are dropped before their socket.
struct Connection {
    input: InputStream,
    output: OutputStream,
    socket: TcpSocket,
}

fn operate(job: Job) -> Result<String, JobError> {
    let operations: Vec<Operation> = guests::payload(&job)?;
    let mut open = Vec::new();
    let results: Vec<String> = operations
        .iter()
        .map(|operation| perform(operation, &mut open).unwrap_or_else(|error| format!("error: {error}")))
        .collect();
    guests::result(&results)
}

fn perform(operation: &Operation, open: &mut Vec<Connection>) -> Result<String, String> {
    match operation {
        Operation::Connect { to } => open.push(connect(to)?),
        Operation::Lookup { name } => {
            let found = lookup(name).map_err(named)?;
            return Ok(found.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "));
        }
        Operation::Roots => {
            let hex = |der: &Vec<u8>| der.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
            return Ok(tls::system_roots()?.iter().map(hex).collect::<Vec<_>>().join(" "));
        }
        Operation::Send { text } => send(latest(open)?, text.as_bytes())?,
        Operation::Flood { bytes } => {
            let connection = latest(open)?;
            (0..bytes / CHUNK).try_for_each(|_| send(connection, &[0; CHUNK]))?;
        }
        Operation::Stuff => return Ok(stuff(&latest(open)?.output).map_err(shown)?.to_string()),
        Operation::Receive => return read(latest(open)?, 64 << 10),
        Operation::Read { bytes } => return read(latest(open)?, *bytes),
        Operation::Upgrade { name, roots, padding, local_port } => {
            let trusted_roots = roots.clone().map(|roots| roots + &"\n".repeat(*padding));
            let options = tls::Options { server_name: name.clone(), trusted_roots };
            upgrade(&latest(open)?.socket, *local_port, &options)?;
        }
        Operation::Rotate => open.rotate_left(1),
        Operation::Drain => return Ok(drain(&latest(open)?.input)?.to_string()),
        Operation::Shutdown => {
            latest(open)?.socket.shutdown(ShutdownType::Send).map_err(named)?;
        }
        Operation::Close => drop(open.pop()),
        Operation::Connections { to, count } => {
            for n in 0..*count {
                open.push(connect(to).map_err(|error| format!("{error} after {n}"))?);
            }
        }
        Operation::Sockets { count } => {
            let mut sockets = Vec::new();
            for n in 0..*count {
                let socket = create_tcp_socket(IpAddressFamily::Ipv4);
                sockets.push(socket.map_err(|error| format!("{} after {n}", error.name()))?);
            }
        }
        Operation::Udp => drop(create_udp_socket(IpAddressFamily::Ipv4).map_err(named)?),
        Operation::Bind { to } => {
            let socket = create_tcp_socket(IpAddressFamily::Ipv4).map_err(named)?;
            let (address, port) = split(to)?;
            let bound = socket.start_bind(&instance_network(), socket_address(address.parse().map_err(text)?, port));
            bound.map_err(named)?;
        }
        Operation::Listen => {
            let socket = create_tcp_socket(IpAddressFamily::Ipv4).map_err(named)?;
            socket.start_listen().map_err(named)?;
        }
    }
    Ok("ok".into())
}

fn latest(open: &[Connection]) -> Result<&Connection, String> {
    open.last().ok_or_else(|| "no connection".into())
}

fn connect(to: &str) -> Result<Connection, String> {
    let (host, port) = split(to)?;
    let address = match host.trim_matches(['[', ']']).parse() {
        Ok(address) => address,
        Err(_) => {
            *lookup(host).map_err(|error| format!("{} of the lookup", error.name()))?.first().ok_or("no address")?
        }
    };
    open_socket(address, port).map_err(named)
}

fn open_socket(address: IpAddr, port: u16) -> Result<Connection, ErrorCode> {
    let family = if address.is_ipv4() { IpAddressFamily::Ipv4 } else { IpAddressFamily::Ipv6 };
    let socket = create_tcp_socket(family)?;
    socket.start_connect(&instance_network(), socket_address(address, port))?;
    loop {
        match socket.finish_connect() {
            Ok((input, output)) => return Ok(Connection { input, output, socket }),
            Err(ErrorCode::WouldBlock) => socket.subscribe().block(),
            Err(error) => return Err(error),
        }
    }
}

fn lookup(name: &str) -> Result<Vec<IpAddr>, ErrorCode> {
    let stream = resolve_addresses(&instance_network(), name)?;
    let mut found = Vec::new();
    loop {
        match stream.resolve_next_address() {
            Ok(Some(IpAddress::Ipv4((a, b, c, d)))) => found.push(IpAddr::from([a, b, c, d])),
            Ok(Some(IpAddress::Ipv6((a, b, c, d, e, f, g, h)))) => found.push(IpAddr::from([a, b, c, d, e, f, g, h])),
            Ok(None) => return Ok(found),
            Err(ErrorCode::WouldBlock) => stream.subscribe().block(),
            Err(error) => return Err(error),
        }
    }
}

fn socket_address(address: IpAddr, port: u16) -> IpSocketAddress {
    match address {
        IpAddr::V4(v4) => IpSocketAddress::Ipv4(Ipv4SocketAddress { port, address: v4.octets().into() }),
        IpAddr::V6(v6) => {
            let address = v6.segments().into();
            IpSocketAddress::Ipv6(Ipv6SocketAddress { port, flow_info: 0, address, scope_id: 0 })
        }
    }
}

fn split(to: &str) -> Result<(&str, u16), String> {
    let (host, port) = to.rsplit_once(':').ok_or("no port")?;
    Ok((host, port.parse().map_err(text)?))
}

fn send(connection: &Connection, bytes: &[u8]) -> Result<(), String> {
    connection.output.blocking_write_and_flush(bytes).map_err(shown)
}

fn stuff(output: &OutputStream) -> Result<usize, StreamError> {
    let mut bytes = 0;
    while let room @ 1.. = usize::try_from(output.check_write()?).unwrap_or(usize::MAX) {
        output.write(&vec![0; room])?;
        bytes += room;
    }
    Ok(bytes)
}

fn read(connection: &Connection, bytes: u64) -> Result<String, String> {
    let received = connection.input.blocking_read(bytes).map_err(shown)?;
    Ok(String::from_utf8_lossy(&received).into_owned())
}

fn upgrade(socket: &TcpSocket, local_port: Option<u16>, options: &tls::Options) -> Result<(), String> {
    let (_, own_port) = address_and_port(socket.local_address().map_err(named)?);
    let (remote_address, remote_port) = address_and_port(socket.remote_address().map_err(named)?);
    let connection = tls::Connection {
        local_port: local_port.unwrap_or(own_port),
        remote_address: remote_address.to_string(),
        remote_port,
    };
    tls::start(&connection, options).map_err(|error| match error {
        TlsError::Invalid(message) => format!("invalid: {message}"),
        TlsError::Certificate(message) => format!("certificate: {message}"),
        TlsError::Handshake(message) => format!("handshake: {message}"),
    })
}

fn address_and_port(address: IpSocketAddress) -> (IpAddr, u16) {
    match address {
        IpSocketAddress::Ipv4(v4) => (<[u8; 4]>::from(v4.address).into(), v4.port),
        IpSocketAddress::Ipv6(v6) => (<[u16; 8]>::from(v6.address).into(), v6.port),
    }
}

fn drain(input: &InputStream) -> Result<usize, String> {
    let mut bytes = 0;
    loop {
        match input.blocking_read(64 << 10) {
            Ok(chunk) => bytes += chunk.len(),
            Err(StreamError::Closed) => return Ok(bytes),
            Err(error) => return Err(format!("{} after {bytes}", shown(error))),
        }
    }
}

fn named(error: ErrorCode) -> String {
    error.name().into()
}

fn shown(error: StreamError) -> String {
    match error {
        StreamError::Closed => "closed".into(),
        StreamError::LastOperationFailed(error) => error.to_debug_string(),
    }
}

fn text(error: impl ToString) -> String {
    error.to_string()
}
