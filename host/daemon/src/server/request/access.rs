//! Who may do what: the roles of the token that comes with a request.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::header::{AUTHORIZATION, HeaderMap};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;

use crate::config::{AccessToken, Role};
use crate::server::problem::Problem;
use crate::server::transport::peer::Peer;

/// Who sends a request, as an extension of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Client {
    /// The settings name no token, so everybody on this machine may do everything.
    Anyone,
    /// Nobody that the settings name.
    Anonymous,
    /// The holder of a token.
    Known { name: Arc<str>, roles: Vec<Role> },
}

impl Client {
    /// Finds out who sends these headers from `peer`. Without tokens, other machines are strangers even if the daemon still
    /// listens to them: new settings can take the tokens away, but only a restart changes the address.
    pub(crate) fn of(headers: &HeaderMap, peer: Option<&Peer>, tokens: &BTreeMap<String, AccessToken>) -> Self {
        if tokens.is_empty() {
            let is_local = peer.is_some_and(|Peer(address)| address.to_canonical().is_loopback());
            return if is_local { Self::Anyone } else { Self::Anonymous };
        }
        let bearer = headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok()?.split_once(' '));
        let Some((_, token)) = bearer.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer")) else {
            return Self::Anonymous;
        };
        let digest = Sha256::digest(token.trim());
        let known = tokens.iter().find(|(_, known)| known.sha256.ct_eq(&digest).into());
        known.map_or(Self::Anonymous, |(name, token)| Self::Known {
            name: name.as_str().into(),
            roles: token.roles.clone(),
        })
    }

    /// Refuses a client that lacks this role.
    pub(crate) fn check(&self, role: Role) -> Result<(), Problem> {
        match self {
            Self::Anyone => Ok(()),
            Self::Known { roles, .. } if roles.contains(&role) => Ok(()),
            Self::Known { name, .. } => {
                let detail = format!("the token `{name}` lacks the role `{}`", role.as_str());
                let hint = format!("add it to `roles` in [server.tokens.{name}] of jobq.toml");
                Err(Problem::new(StatusCode::FORBIDDEN, "forbidden", detail).hint(hint))
            }
            Self::Anonymous => {
                let detail = "this needs a token that the settings name";
                let hint = "send `Authorization: Bearer TOKEN`; `jobq token new NAME` makes a token";
                Err(Problem::new(StatusCode::UNAUTHORIZED, "unauthorized", detail).hint(hint))
            }
        }
    }
}

/// Serves only clients with this role.
pub(crate) async fn require(role: Role, request: Request, next: Next) -> Response {
    let client = request.extensions().get().unwrap_or(&Client::Anonymous);
    match client.check(role) {
        Ok(()) => next.run(request).await,
        Err(problem) => problem.into_response(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn client(authorization: Option<&str>) -> Client {
        let sha256 = Sha256::digest("open sesame").into();
        let tokens = BTreeMap::from([("ci".to_owned(), AccessToken { sha256, roles: vec![Role::Enqueue] })]);
        let headers = authorization.map(|value| (AUTHORIZATION, value.parse().unwrap()));
        Client::of(&headers.into_iter().collect(), None, &tokens)
    }

    #[test]
    fn a_token_is_known_by_its_hash() {
        let known = Client::Known { name: "ci".into(), roles: vec![Role::Enqueue] };
        assert_eq!(client(Some("Bearer open sesame")), known);
        assert_eq!(client(Some("bearer  open sesame ")), known);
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
