//! The TCP options of a URL, as the kernel reports them for the sockets of `psql` and of jobq.

use std::fs;
use std::io::Read;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use jobq_harness::{TIMEOUT, eventually, postgres, skip};
use rustix::io::Errno;
use rustix::net::sockopt;
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

use crate::project::TestProject;

#[derive(Debug, PartialEq)]
struct SocketOptions {
    user_timeout: Duration,
    /// The idle time, the interval and the number of probes, if keepalives are on.
    keepalives: Option<(Duration, Duration, u32)>,
}

/// Returns a copy of the socket that `child` has bound to `address`.
fn socket_of(child: &Child, address: SocketAddr) -> Result<TcpStream, Errno> {
    let process = pidfd_open(Pid::from_child(child), PidfdFlags::empty())?;
    for entry in fs::read_dir(format!("/proc/{}/fd", child.id())).unwrap() {
        let number = entry.unwrap().file_name().to_str().unwrap().parse().unwrap();
        let socket = match pidfd_getfd(&process, number, PidfdGetfdFlags::empty()) {
            Err(Errno::BADF) => continue,
            copied => TcpStream::from(copied?),
        };
        if socket.local_addr().is_ok_and(|bound| bound == address) {
            return Ok(socket);
        }
    }
    panic!("the client has no socket at {address}");
}

/// Points a client at a server that never answers, and reads the options of its socket.
fn socket_options(query: &str, client: impl FnOnce(&str) -> Command) -> SocketOptions {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("postgres://jobq@{}/app?{query}", server.local_addr().unwrap());
    let mut child = client(&url).stdin(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    server.set_nonblocking(true).unwrap();
    let (mut accepted, address) = eventually("the client to connect", || server.accept().ok());
    // A client sets its options before it sends anything.
    accepted.set_read_timeout(Some(TIMEOUT)).unwrap();
    accepted.read_exact(&mut [0]).unwrap();
    let socket = socket_of(&child, address);
    child.kill().unwrap();
    child.wait().unwrap();

    let Ok(socket) = socket else { skip("this system doesn't allow `pidfd_getfd`") };
    let mut keepalives = None;
    if sockopt::socket_keepalive(&socket).unwrap() {
        let idle = sockopt::tcp_keepidle(&socket).unwrap();
        let interval = sockopt::tcp_keepintvl(&socket).unwrap();
        keepalives = Some((idle, interval, sockopt::tcp_keepcnt(&socket).unwrap()));
    }
    let user_timeout = Duration::from_millis(sockopt::tcp_user_timeout(&socket).unwrap().into());
    SocketOptions { user_timeout, keepalives }
}

fn of_psql(query: &str) -> SocketOptions {
    if !postgres::psql().arg("--version").output().is_ok_and(|output| output.status.success()) {
        skip("psql is not installed");
    }
    socket_options(query, |url| {
        let mut psql = postgres::psql();
        psql.arg(url);
        psql
    })
}

fn of_jobq(query: &str) -> SocketOptions {
    let project = TestProject::at(None, "");
    socket_options(query, |url| {
        let mut jobq = project.command(&["list"]);
        jobq.env("JOBQ_QUEUE__DATABASE", url);
        jobq
    })
}

#[test]
fn by_default_the_network_may_stall_for_ten_seconds() {
    let options = of_jobq("");
    assert_eq!(options.user_timeout, Duration::from_secs(10));
    assert_eq!(options.keepalives.unwrap().0, Duration::from_secs(10));
}

#[test]
fn an_option_has_the_same_effect_on_the_sockets_of_both() {
    for query in [
        "tcp_user_timeout=25000&keepalives_idle=31&keepalives_interval=7&keepalives_count=4",
        "tcp_user_timeout=0&keepalives=0",
        "tcp_user_timeout=-1&keepalives=-1&keepalives_idle=%2031",
    ] {
        assert_eq!(of_jobq(query), of_psql(query), "{query}");
    }
}
