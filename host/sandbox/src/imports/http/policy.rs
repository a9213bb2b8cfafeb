//! The rules for the requests of one attempt, and the log lines about those that are denied.

use std::fmt::Display;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Instant;

use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::errors::{Failure, SendError};
use crate::grants::address::reserved;
use crate::grants::header::SecretHeader;
use crate::grants::origin::{Host, HttpGrant, Origin, PrivateHost};
use crate::grants::{Grants, SocketBuffers};
use crate::imports::open_connections::OpenConnections;
use crate::output::Output;
use crate::output::denials::{private_address, table_of};
use crate::output::warnings::Warnings;

/// The grants, limits and warnings that the requests of one attempt share.
pub(super) struct HttpPolicy {
    granted: Vec<HttpGrant>,
    /// See [`Grants::http_ceiling`].
    ceiling: Option<Vec<HttpGrant>>,
    private_hosts: Vec<PrivateHost>,
    /// See [`Grants::restored_by`].
    restored_by: Option<&'static str>,
    pub(super) headers: Vec<SecretHeader>,
    /// The maximum size of a response body, in bytes.
    pub(super) max_response: usize,
    pub(super) buffers: SocketBuffers,
    /// The attempt's deadline, before any pause of its clock.
    original_deadline: Instant,
    output: Arc<Output>,
    /// Cancelled when the attempt has ended, which may be long before its deadline.
    pub(super) attempt_ended: CancellationToken,
    /// Cancelled once the guest has returned and can write no more data.
    pub(super) guest_returned: CancellationToken,
    /// The tasks that finish sending a request body after the server has already responded with 2xx.
    pub(super) uploads: TaskTracker,
    pub(super) job_type: Arc<str>,
    pub(super) open: Arc<OpenConnections>,
    warnings: Warnings,
}

impl HttpPolicy {
    pub(super) fn new(
        grants: &Grants,
        max_response: usize,
        deadline: Instant,
        job_type: &str,
        output: Arc<Output>,
    ) -> Self {
        let granted = grants.http.clone();
        let headers = grants.headers.clone();
        let job_type = job_type.into();
        Self {
            granted,
            ceiling: grants.http_ceiling.clone(),
            private_hosts: grants.private_hosts.clone(),
            restored_by: grants.restored_by,
            buffers: grants.socket_buffers,
            headers,
            max_response,
            original_deadline: deadline,
            output: Arc::clone(&output),
            attempt_ended: CancellationToken::new(),
            guest_returned: CancellationToken::new(),
            uploads: TaskTracker::new(),
            job_type,
            open: Arc::default(),
            warnings: Warnings::new(output),
        }
    }

    /// Returns when the attempt reaches its time limit, which also ends all of its requests.
    pub(super) fn deadline(&self) -> Instant {
        self.output.handle().postponed(self.original_deadline)
    }

    pub(super) fn allows(&self, origin: &Origin) -> bool {
        let is_in = |grants: &[HttpGrant]| grants.iter().any(|grant| grant.allows(origin));
        is_in(&self.granted) && self.ceiling.as_deref().is_none_or(is_in)
    }

    /// Returns the grants that the operator has written.
    fn trusted(&self) -> &[HttpGrant] {
        self.ceiling.as_deref().unwrap_or(&self.granted)
    }

    /// Whether a request to `origin` may connect to `address`, which its name resolved to. The address must be public,
    /// or have a grant of its own, unless the name is a private host.
    ///
    /// If only the `*` grant allows the name, the address must be public even if it has a grant of its own, because
    /// anyone could point such a name at that address.
    pub(super) fn permits(&self, origin: &Origin, address: IpAddr) -> bool {
        let is_trusted = self.is_private_host(&origin.host) || self.allows(&at(origin, address));
        reserved(address).is_none() || (self.is_granted_by_name(origin) && is_trusted)
    }

    /// Whether the operator has granted `origin` as an internal service. Requests to it bypass the proxy, which has to
    /// block private addresses.
    pub(super) fn is_internal(&self, origin: &Origin) -> bool {
        let is_private = match &origin.host {
            Host::Address(address) => reserved(*address).is_some(),
            name => name.is_localhost() || self.is_private_host(name),
        };
        is_private && self.is_granted_by_name(origin)
    }

    fn is_private_host(&self, host: &Host) -> bool {
        self.private_hosts.iter().any(|name| name.is(host))
    }

    /// Whether a grant other than `*` allows `origin`.
    fn is_granted_by_name(&self, origin: &Origin) -> bool {
        self.trusted().iter().any(|grant| !grant.is_any_public_host() && grant.allows(origin))
    }

    /// Denies a request to an origin that isn't granted, and logs the setting that would allow it.
    pub(super) fn refuse(&self, origin: &Origin) -> SendError {
        // Don't suggest a grant for a private address to a type that is granted `*`. Such a type probably fetches URLs
        // from untrusted users, who could then reach that address.
        let private = origin.host.fixed_addresses().into_iter().flatten().find_map(reserved);
        if let Some(what) = private
            && self.trusted().iter().any(HttpGrant::is_any_public_host)
        {
            return self.deny(Failure::Denied, origin, &format!("it is {what}, and `*` grants only public hosts"));
        }
        self.deny(Failure::Denied, origin, &format!("it needs {}", self.setting_with(origin)))
    }

    /// Denies a request to a granted host name because it resolves to `address`, which isn't public, and logs why.
    pub(super) fn refuse_reserved(&self, origin: &Origin, address: IpAddr) -> SendError {
        let what = reserved(address).unwrap_or_default();
        let reason = if self.is_granted_by_name(origin) {
            private_address(&origin.host, address, &self.job_type, self.ceiling.is_some())
        } else {
            // Don't put the resolved address in the message. With the `*` grant, the guest can request any name, and
            // could use the addresses in these messages to map the internal network.
            format!("its name resolves to {what}, and `*` grants only public hosts")
        };
        self.deny(Failure::Reserved, origin, &reason)
    }

    /// Logs a denied request. The guest gets the same text.
    pub(super) fn deny(&self, failure: Failure, target: impl Display, reason: &str) -> SendError {
        let error = SendError::new(failure, format!("denied a request to {target}: {reason}"));
        self.log_denial(&error);
        error
    }

    fn setting_with(&self, origin: &Origin) -> String {
        if let Some(remedy) = self.restored_by {
            return remedy.to_owned();
        }
        if self.ceiling.is_some() {
            return format!("\"{origin}\" in `http`, both in the deployment's settings and in its ceiling");
        }
        if !self.headers.is_empty() {
            // Don't suggest a complete `http = [...]` line, because pasting it would drop the grants' secret headers.
            return format!("\"{origin}\" added to `http` under `{}` in jobq.toml", table_of(&self.job_type));
        }
        let mut list: Vec<_> = self.granted.iter().map(|grant| format!("\"{grant}\"")).collect();
        list.push(format!("\"{origin}\""));
        format!("`http = [{}]` under `{}` in jobq.toml", list.join(", "), table_of(&self.job_type))
    }

    /// Logs the requests that were still open when the attempt timed out. `waiting` is the origin whose response the
    /// guest was waiting for in `HttpGate::send`, if any.
    pub(super) fn log_open(&self, waiting: Option<&Origin>) {
        if let Some(names) = self.open.names(waiting.map(ToString::to_string)) {
            self.log(format!("requests still open at the time limit: {names}"));
        }
    }

    /// Adds a denial to the attempt's log, unless the same denial is already there.
    pub(super) fn log_denial(&self, message: impl Display) {
        self.warnings.deny(message);
    }

    /// Adds a warning to the attempt's log, unless the same warning is already there.
    pub(super) fn log(&self, message: impl Display) {
        self.warnings.add(message);
    }
}

fn at(origin: &Origin, address: IpAddr) -> Origin {
    Origin { host: Host::Address(address), ..origin.clone() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Kind, Limits};

    fn policy(granted: &[&str]) -> HttpPolicy {
        let http = granted.iter().map(|text| HttpGrant::parse(text).unwrap()).collect();
        let grants = Grants { http, private_hosts: vec![PrivateHost::parse("wiki").unwrap()], ..Grants::default() };
        let output = Output::new(Kind::Handler, &Limits::default(), grants.secrets.clone(), Arc::default());
        HttpPolicy::new(&grants, 0, Instant::now(), "report", Arc::new(output))
    }

    fn origin(url: &str) -> Origin {
        Origin::of(&url.parse().unwrap()).unwrap()
    }

    #[test]
    fn a_name_may_resolve_only_to_public_addresses() {
        let origin = origin("http://api.example");
        for policy in [policy(&["http://*"]), policy(&["http://api.example"])] {
            assert!(policy.permits(&origin, "8.8.8.8".parse().unwrap()));
            for address in ["10.0.0.1", "169.254.169.254", "::ffff:169.254.169.254", "fd00:ec2::254"] {
                assert!(!policy.permits(&origin, address.parse().unwrap()), "{address}");
            }
        }
    }

    #[test]
    fn only_what_is_granted_as_private_is_internal() {
        for url in ["http://wiki", "http://localhost", "http://10.0.0.5", "http://[fd00::5]"] {
            assert!(policy(&[url]).is_internal(&origin(url)), "{url}");
            assert!(!policy(&["http://*"]).is_internal(&origin(url)), "{url}");
        }
        for url in ["http://api.example", "http://8.8.8.8"] {
            assert!(!policy(&[url]).is_internal(&origin(url)), "{url}");
        }
    }
}
