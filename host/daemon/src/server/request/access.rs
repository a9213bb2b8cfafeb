//! Authorisation: the roles and job types of a request's token.

use super::parameters::Parameters;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::StatusCode;
use axum::http::header::{AUTHORIZATION, HeaderMap};
use axum::http::request::Parts;
use jobq_queue::{Daemon, TypePattern, TypeSet};
use jobq_worker::authorization::Token;
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;

use crate::config::{AccessToken, Role};
use crate::server::problem::Problem;
use crate::server::transport::peer::Peer;

/// The sender of a request, stored in its extensions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Client {
    /// No tokens are configured, so every local client has full access.
    Anyone,
    /// A client without a valid token.
    Anonymous,
    /// The holder of a token.
    Known { name: Arc<str>, token: AccessToken },
}

impl Client {
    /// Identifies the client that sent these headers from `peer`.
    ///
    /// If no tokens are configured, only local clients get access, and remote clients are `Anonymous`. This matters
    /// when a reload removes all tokens, because the daemon keeps listening on its public address until it is
    /// restarted.
    pub(crate) fn of(headers: &HeaderMap, peer: Option<&Peer>, tokens: &BTreeMap<String, AccessToken>) -> Self {
        if tokens.is_empty() {
            let is_local = peer.is_some_and(|Peer(address)| address.to_canonical().is_loopback());
            return if is_local { Self::Anyone } else { Self::Anonymous };
        }
        if let Some(value) = headers.get(AUTHORIZATION)
            && let Ok(value) = value.to_str()
            && let Some((scheme, token)) = value.split_once(' ')
            && scheme.eq_ignore_ascii_case("bearer")
        {
            return Self::holding(&Sha256::digest(token.trim()), tokens);
        }
        Self::Anonymous
    }

    /// Identifies the client whose token has this SHA-256. Digests are compared in constant time.
    fn holding(digest: &[u8], tokens: &BTreeMap<String, AccessToken>) -> Self {
        let known = tokens.iter().find(|(_, known)| known.sha256.ct_eq(digest).into());
        match known {
            Some((name, token)) => Self::Known { name: name.as_str().into(), token: token.clone() },
            None => Self::Anonymous,
        }
    }

    /// Refuses a client that lacks this role.
    pub(crate) fn check(&self, role: Role) -> Result<(), Problem> {
        match self {
            Self::Anyone => Ok(()),
            Self::Known { token, .. } if token.roles.contains(&role) => Ok(()),
            Self::Known { name, .. } => {
                let detail = format!("the token `{name}` lacks the role `{}`", role.as_str());
                let hint = format!("add it to `roles` in [server.tokens.{name}] of jobq.toml");
                Err(Problem::forbidden(detail).hint(hint))
            }
            Self::Anonymous => {
                let detail = "the token is missing, unknown or revoked";
                let hint = "send `Authorization: Bearer TOKEN`; `jobq token new NAME` creates a token";
                Err(Problem::new(StatusCode::UNAUTHORIZED, "unauthorized", detail).hint(hint))
            }
        }
    }

    /// Returns the name of the client's token. Leases and idempotency keys are tied to this name, so they stay valid
    /// when the token's secret is rotated.
    pub(crate) fn name(&self) -> Option<&str> {
        if let Self::Known { name, .. } = self { Some(name) } else { None }
    }

    /// Returns the job types that the client is limited to, or `None` if it isn't limited.
    pub(crate) fn types(&self) -> Option<&TypeSet> {
        if let Self::Known { token, .. } = self { token.types.as_ref() } else { None }
    }

    /// Describes the client for the rules about new jobs. Without configured tokens, a client is like an operator's.
    pub(crate) fn token(&self) -> Token {
        Token { name: self.name().unwrap_or_default().to_owned(), types: self.types().cloned() }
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
        let problem = Problem::forbidden(format!("the token `{name}` may not use the job type `{job_type}`"));
        Err(problem.hint(format!("add it to `types` in [server.tokens.{name}] of jobq.toml")))
    }

    /// Refuses a client that is limited to some job types.
    pub(crate) fn check_all_types(&self) -> Result<(), Problem> {
        let Some(name) = self.name() else { return Ok(()) };
        if !self.is_limited() {
            return Ok(());
        }
        let detail =
            format!("the token `{name}` is limited to some job types, and this request concerns the whole queue");
        Err(Problem::forbidden(detail).hint("use a token without `types`"))
    }

    /// Identifies the client again after a reload has replaced the configured tokens with `tokens`.
    pub(crate) fn after_reload(&self, tokens: &BTreeMap<String, AccessToken>) -> Self {
        match self {
            Self::Anyone if tokens.is_empty() => Self::Anyone,
            Self::Known { token, .. } => Self::holding(&token.sha256, tokens),
            _ => Self::Anonymous,
        }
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
    use super::*;

    fn client(authorization: Option<&str>) -> Client {
        let sha256 = Sha256::digest("open sesame").into();
        let tokens =
            BTreeMap::from([("ci".to_owned(), AccessToken { sha256, roles: vec![Role::Enqueue], types: None })]);
        let headers = authorization.map(|value| (AUTHORIZATION, value.parse().unwrap()));
        Client::of(&headers.into_iter().collect(), None, &tokens)
    }

    #[test]
    fn a_token_is_known_by_its_hash() {
        assert_eq!(client(Some("Bearer open sesame")).name(), Some("ci"));
        assert_eq!(client(Some("bearer  open sesame ")).name(), Some("ci"));
        for unknown in [None, Some("Bearer open"), Some("Bearer"), Some("Basic open sesame"), Some("Bearer ")] {
            assert_eq!(client(unknown), Client::Anonymous, "{unknown:?}");
        }
    }

    #[test]
    fn without_tokens_only_this_machine_is_served() {
        let from =
            |address: &str| Client::of(&HeaderMap::new(), Some(&Peer(address.parse().unwrap())), &BTreeMap::new());
        for local in ["127.0.0.1", "::1", "::ffff:127.0.0.1"] {
            assert_eq!(from(local), Client::Anyone, "{local}");
        }
        for other in ["192.0.2.7", "::ffff:192.0.2.7", "2001:db8::7"] {
            assert_eq!(from(other), Client::Anonymous, "{other}");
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
            assert!(may(&Client::Anyone, role) && !may(&Client::Anonymous, role), "{role:?}");
        }
    }
}
