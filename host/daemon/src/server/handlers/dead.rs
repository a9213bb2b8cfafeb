//! `GET /v1/dead`: groups dead jobs, so that they can be inspected and retried together.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;

use crate::api::jobs::dead_groups::DeadGroups;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::view::View;

/// Lists dead jobs, grouped by type and error.
pub(crate) async fn dead(State(app): State<Arc<App>>, client: Client) -> Result<Json<DeadGroups>, Problem> {
    if client.is_limited() {
        return Ok(Json(View::new(&app, &client).dead_groups().await?));
    }
    let reads = app.reads.clone();
    Ok(Json(app.dead.get(async move { DeadGroups::read(&*reads).await }).await?))
}
