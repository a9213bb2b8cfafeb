//! The API without a daemon, for a command that has opened the database itself.

use std::sync::Arc;

use axum::Router;
use axum::body::{Body, Bytes};
use axum::http::{Request, Response};
use jobq_config::Settings;
use jobq_queue::{Store, StoreError};
use tower_service::Service as _;

use super::app::App;
use super::routes;

/// Serves requests in this process. Its caller can write to the database anyway, so it needs no token, and isn't bound
/// by the limits that protect a daemon from its clients.
pub struct InProcess(Router);

impl InProcess {
    /// Creates the API of the queue in `store`. Must be called on a tokio runtime.
    ///
    /// # Errors
    ///
    /// Fails if the tenants can't be read.
    pub async fn new(store: Arc<dyn Store>, settings: Settings) -> Result<Self, StoreError> {
        let job_types = &settings.worker.job_types;
        if job_types.has_plans() {
            job_types.tenants.refresh(&*store).await?;
        }
        Ok(Self(routes::router(Arc::new(App::new(store.clone(), store, settings, None)))))
    }

    /// Handles a request, whose URI is a path with an optional query.
    pub async fn send(&self, request: Request<Bytes>) -> Response<Body> {
        let Ok(response) = self.0.clone().call(request.map(Body::from)).await;
        response
    }
}
