//! `GET /v1/session`: what the caller's token may do, and the database's clock.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use jobq_config::Role;

use crate::api::format::instant::Instant;
use crate::api::token::Session;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;

/// Describes the caller. Any valid token may ask, whatever its roles.
pub(crate) async fn session(State(app): State<Arc<App>>, client: Client) -> Result<Json<Session>, Problem> {
    if matches!(client, Client::Anonymous | Client::OtherLocalUser) {
        client.check(Role::Read)?;
    }

    let mut roles = Vec::new();
    for &(word, role) in Role::WORDS.iter() {
        if client.check(role).is_ok() {
            roles.push(word.to_owned());
        }
    }
    Ok(Json(Session {
        token: client.name().map(str::to_owned),
        roles,
        types: client.types().map(|types| types.iter().map(ToString::to_string).collect()),
        now: Instant(app.reads.now()),
    }))
}
