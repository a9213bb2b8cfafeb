//! Authorisation: the roles and job types of a request's token.

use jobq_queue::JobType;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::StatusCode;
use axum::http::header::{AUTHORIZATION, HeaderMap};
use axum::http::request::Parts;
use jobq_config::{AccessToken, Role, Settings};
use jobq_queue::{Daemon, Digest, TenantName, Timestamp, TypePattern, TypeSet};
use jobq_worker::authorization::{Caller, Token};
use subtle::ConstantTimeEq;

use super::parameters::Parameters;
use crate::server::problem::Problem;
use crate::server::transport::peer::Peer;

/// The roles of a tenant's token, which apply to the tenant's own job types.
const TENANT_ROLES: [Role; 5] = [Role::Read, Role::Enqueue, Role::Signal, Role::Deploy, Role::Operate];

/// The sender of a request, stored in its extensions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Client {
    /// No tokens are configured, and the client is a [trusted](Peer::is_trusted) local user, who has full access.
    LocalOperator,
    /// No tokens are configured, and the client is any other local user, who may only read the metrics.
    OtherLocalUser,
    /// A command that has opened the database itself.
    CommandLine,
    /// A client without a valid token.
    Anonymous,
    /// The holder of a token.
    Known {
        name: Arc<str>,
        token: AccessToken,
        /// If the token is a tenant's, when that tenant was created. This tells it from an erased one of the same name.
        tenant_since: Option<Timestamp>,
    },
}

impl Client {
    /// Parses the name of a job type that the client may act on.
    pub(crate) fn covered_type(&self, name: &str) -> Result<JobType, Problem> {
        self.check_type(name)?;
        JobType::parse(name).map_err(|error| Problem::bad_request(error.to_string()))
    }

    /// Identifies the client that sent these headers from `peer`.
    ///
    /// If no tokens are configured, only local clients get access, and remote clients are `Anonymous`. This matters
    /// when a reload removes all tokens, because the daemon keeps listening on its public address until it is
    /// restarted.
    pub(crate) async fn of(headers: &HeaderMap, peer: Option<&Peer>, settings: &Settings) -> Self {
        if settings.server.tokens.is_empty() {
            let Some(peer) = peer.filter(|peer| peer.is_local()) else { return Self::Anonymous };
            return if peer.is_trusted(settings).await { Self::LocalOperator } else { Self::OtherLocalUser };
        }
        if let Some(value) = headers.get(AUTHORIZATION)
            && let Ok(value) = value.to_str()
            && let Some((scheme, token)) = value.split_once(' ')
            && scheme.eq_ignore_ascii_case("bearer")
        {
            return Self::holding(Digest::of(token.trim().as_bytes()), settings);
        }
        Self::Anonymous
    }

    /// Identifies the client whose token has this SHA-256.
    fn holding(digest: Digest, settings: &Settings) -> Self {
        let configured = settings.server.tokens.iter().find(|(_, known)| known.sha256.ct_eq(&digest.0).into());
        if let Some((name, token)) = configured {
            return Self::Known { name: name.as_str().into(), token: token.clone(), tenant_since: None };
        }
        let Some(tenant) = settings.worker.job_types.tenants.holding(&digest) else { return Self::Anonymous };
        let types = Some(TypeSet::from_iter([tenant.name.types()]));
        let token = AccessToken { sha256: digest.0, roles: TENANT_ROLES.to_vec(), types };
        Self::Known { name: tenant.name.token_name().into(), token, tenant_since: Some(tenant.created_at) }
    }

    /// Refuses a client that lacks this role.
    pub(crate) fn check(&self, role: Role) -> Result<(), Problem> {
        match self {
            Self::LocalOperator | Self::CommandLine => Ok(()),
            Self::Known { token, .. } if token.roles.contains(&role) => Ok(()),
            Self::Known { name, .. } => {
                let detail = format!("the token `{name}` lacks the role `{}`", role.as_str());
                Err(lacking(name, "roles", detail).about_role(role))
            }
            Self::OtherLocalUser => {
                let detail = format!(
                    "this user needs a token, because it can't write to the daemon's database; create one with \
                     `jobq token new NAME --role {}`",
                    role.as_str()
                );
                let hint = "add its lines to the daemon's jobq.toml, and send `Authorization: Bearer TOKEN`";
                Err(Problem::new(StatusCode::UNAUTHORIZED, "unauthorized", detail).hint(hint).about_role(role))
            }
            Self::Anonymous => {
                let detail = "the token is missing, unknown or revoked";
                let hint = "send `Authorization: Bearer TOKEN`; `jobq token new NAME` creates a token";
                Err(Problem::new(StatusCode::UNAUTHORIZED, "unauthorized", detail).hint(hint).about_role(role))
            }
        }
    }

    /// Returns the name of the client's token. Leases and idempotency keys are tied to this name, so they stay valid
    /// when the token's secret is rotated.
    pub(crate) fn name(&self) -> Option<&str> {
        if let Self::Known { name, .. } = self { Some(name) } else { None }
    }

    /// Returns the tenant whose token the client holds.
    pub(crate) fn tenant(&self) -> Option<TenantName> {
        TenantName::of_token(self.name()?)
    }

    /// Returns the job types that the client is limited to, or `None` if it isn't limited.
    pub(crate) fn types(&self) -> Option<&TypeSet> {
        if let Self::Known { token, .. } = self { token.types.as_ref() } else { None }
    }

    /// Describes the client for the rules about new jobs. Without configured tokens, a client is like an operator's.
    pub(crate) fn token(&self) -> Token {
        Token { name: self.name().unwrap_or_default().to_owned(), types: self.types().cloned() }
    }

    /// Returns the client as the creator of new jobs.
    pub(crate) fn caller(&self) -> Caller {
        if *self == Self::CommandLine { Caller::CommandLine } else { Caller::Client(self.token()) }
    }

    pub(crate) fn is_limited(&self) -> bool {
        self.types().is_some()
    }

    /// Returns whether the client's roles apply to this job type.
    pub(crate) fn covers(&self, job_type: &str) -> bool {
        self.types().is_none_or(|types| types.contains(job_type))
    }

    /// Returns the client's types among those that `pattern` matches.
    pub(crate) fn types_within(&self, pattern: TypePattern) -> TypeSet {
        let wanted = TypeSet::from_iter([pattern]);
        match self.types() {
            Some(types) => types.intersection(&wanted),
            None => wanted,
        }
    }

    /// Returns the types that a request's `type` parameter selects: a name, a pattern, or all of the client's types if
    /// it is absent. A pattern may be wider than the client's types, but must include one of them.
    pub(crate) fn selected_types(&self, parameters: &mut Parameters) -> Result<TypeSet, Problem> {
        let Some(pattern) = parameters.parsed("type", TypePattern::parse)? else {
            return Ok(self.types_within(TypePattern::any()));
        };
        let types = self.types_within(pattern.clone());
        if types.is_empty() {
            self.check_type(pattern.as_str())?;
        }
        Ok(types)
    }

    /// Removes from the reports of `daemons` the types and patterns that have nothing to do with the client's.
    pub(crate) fn hide_other_types(&self, daemons: &mut [Daemon]) {
        let is_related =
            |name: &str| TypePattern::parse(name).is_ok_and(|pattern| !self.types_within(pattern).is_empty());
        for daemon in daemons {
            daemon.plugins.retain(|plugin| !self.is_limited() || is_related(&plugin.job_type));
        }
    }

    /// Returns whether the client may read the jobs that it [covers](Self::covers).
    pub(crate) fn may_read(&self) -> bool {
        self.check(Role::Read).is_ok()
    }

    /// Returns whether the client may read jobs of every type. Only such a client may abbreviate job ids, or get
    /// suggestions for a misspelt name, because both could reveal jobs or names that other clients may not see.
    pub(crate) fn may_read_all(&self) -> bool {
        self.may_read() && !self.is_limited()
    }

    /// Refuses a job type that the client doesn't cover, whether or not the type exists.
    pub(crate) fn check_type(&self, job_type: &str) -> Result<(), Problem> {
        let Some(name) = self.name() else { return Ok(()) };
        if self.covers(job_type) {
            return Ok(());
        }
        Err(lacking(name, "types", format!("the token `{name}` may not use the job type `{job_type}`")))
    }

    /// Refuses to change deployments if the daemon has no tokens. Any local process could otherwise run code with the
    /// grants of a ceiling.
    pub(crate) fn check_may_deploy(&self) -> Result<(), Problem> {
        if *self != Self::LocalOperator {
            return Ok(());
        }
        let problem = Problem::forbidden("deploying over HTTP is off, because this daemon has no tokens");
        Err(problem.hint("create one with `jobq token new NAME --role deploy`"))
    }

    /// Refuses a client that is limited to some job types.
    pub(crate) fn check_all_types(&self) -> Result<(), Problem> {
        let Some(name) = self.name() else { return Ok(()) };
        if !self.is_limited() {
            return Ok(());
        }
        let detail =
            format!("the token `{name}` is limited to some job types, and this request concerns the whole queue");
        let hint = if self.tenant().is_some() { "use an operator's token" } else { "use a token without `types`" };
        Err(Problem::forbidden(detail).hint(hint))
    }

    /// Identifies the client again after a reload, or a change to the tenants.
    pub(crate) fn again(&self, settings: &Settings) -> Self {
        match self {
            Self::LocalOperator | Self::OtherLocalUser if settings.server.tokens.is_empty() => self.clone(),
            Self::CommandLine => Self::CommandLine,
            Self::Known { token, .. } => Self::holding(Digest(token.sha256), settings),
            _ => Self::Anonymous,
        }
    }
}

/// Returns the problem for a token whose list `key` lacks what a request needs.
fn lacking(token_name: &str, key: &str, detail: String) -> Problem {
    let problem = Problem::forbidden(detail);
    match TenantName::of_token(token_name) {
        Some(tenant) => problem.hint(format!("a tenant's token is valid only for its own types, `{}`", tenant.types())),
        None => problem.hint(format!("add it to `{key}` in [server.tokens.{token_name}] of jobq.toml")),
    }
}

impl<S: Sync> FromRequestParts<S> for Client {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        Ok(parts.extensions.get().cloned().unwrap_or(Self::Anonymous))
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use futures_util::FutureExt;
    use jobq_config::Environment;

    fn settings(text: &str) -> Settings {
        jobq_config::check(text, "jobq.toml", Path::new(""), &Environment::default()).unwrap()
    }

    fn client(authorization: Option<&str>) -> Client {
        let sha256 = Digest::of(b"open sesame");
        let settings = settings(&format!("[server.tokens.ci]\nsha256 = '{sha256}'\nroles = ['enqueue']"));
        let headers = authorization.map(|value| (AUTHORIZATION, value.parse().unwrap()));
        Client::of(&headers.into_iter().collect(), None, &settings).now_or_never().unwrap()
    }

    #[test]
    fn a_token_is_known_by_its_hash() {
        assert_eq!(client(Some("Bearer open sesame")).name(), Some("ci"));
        assert_eq!(client(Some("bearer  open sesame ")).name(), Some("ci"));
        for unknown in [None, Some("Bearer open"), Some("Bearer"), Some("Basic open sesame"), Some("Bearer ")] {
            assert_eq!(client(unknown), Client::Anonymous, "{unknown:?}");
        }
    }

    #[tokio::test]
    async fn without_tokens_only_this_machine_is_served() {
        let from = async |address: &str| {
            let end = std::net::SocketAddr::new(address.parse().unwrap(), 1);
            Client::of(&HeaderMap::new(), Some(&Peer::new(end, end)), &settings("")).await
        };
        for local in ["127.0.0.1", "::1", "::ffff:127.0.0.1"] {
            assert_ne!(from(local).await, Client::Anonymous, "{local}");
        }
        for other in ["192.0.2.7", "::ffff:192.0.2.7", "2001:db8::7"] {
            assert_eq!(from(other).await, Client::Anonymous, "{other}");
        }
    }

    #[test]
    fn a_role_includes_no_other() {
        let may = |client: &Client, role| client.check(role).is_ok();
        let enqueuer = client(Some("Bearer open sesame"));
        for (role, expected) in
            [(Role::Enqueue, true), (Role::Read, false), (Role::Work, false), (Role::Operate, false)]
        {
            assert_eq!(may(&enqueuer, role), expected, "{role:?}");
            assert!(may(&Client::LocalOperator, role) && !may(&Client::Anonymous, role), "{role:?}");
        }
    }
}
