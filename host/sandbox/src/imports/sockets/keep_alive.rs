//! TCP keep-alive, which a guest may set before it connects.

use std::io;
use std::time::Duration;

use rustix::net::sockopt;
use tokio::net::TcpStream;

/// The longest idle time or probe interval that Linux accepts.
const MAX_DURATION: Duration = Duration::from_secs(32_767);

/// A socket's keep-alive options, as the guest sees them. The defaults are those of Linux.
#[derive(Clone, Copy, Debug)]
pub(super) struct KeepAlive {
    pub(super) enabled: bool,
    /// How long the connection must be idle before the first probe.
    pub(super) idle: Duration,
    /// The time between two probes.
    pub(super) interval: Duration,
    /// The number of unanswered probes after which the connection counts as broken.
    pub(super) count: u32,
}

impl Default for KeepAlive {
    fn default() -> Self {
        Self { enabled: false, idle: Duration::from_secs(7_200), interval: Duration::from_secs(75), count: 9 }
    }
}

impl KeepAlive {
    pub(super) fn apply(&self, tcp: &TcpStream) -> io::Result<()> {
        let within = |time: Duration| time.clamp(Duration::from_secs(1), MAX_DURATION);
        sockopt::set_tcp_keepidle(tcp, within(self.idle))?;
        sockopt::set_tcp_keepintvl(tcp, within(self.interval))?;
        sockopt::set_tcp_keepcnt(tcp, self.count.clamp(1, 127))?;
        Ok(sockopt::set_socket_keepalive(tcp, self.enabled)?)
    }
}
