//! The middleware that runs before every request handler. It authorises the client, reads the body, and applies
//! concurrency limits.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::rejection::RawPathParamsRejection;
use axum::extract::{RawPathParams, Request, State};
use axum::http::request::Parts;
use axum::middleware::Next;
use axum::response::Response;
use futures_util::StreamExt as _;
use jobq_config::{Role, Settings};

use super::access::Client;
use super::{body, loading, uncancellable};
use crate::server::app::App;
use crate::server::limits::capacity::Lane;
use crate::server::limits::quota::Permit;
use crate::server::limits::unsent::WhenFull;
use crate::server::problem::Problem;
use crate::server::transport::slots::{Busy, Slot};

/// Who may call a route, and the limits on its concurrency and body size.
#[derive(Clone, Copy)]
pub(crate) struct Policy {
    /// The role that the client must have, or `None` if the route needs no token.
    pub(crate) role: Option<Role>,
    /// Whether every local user may call the route while the daemon has no tokens.
    pub(crate) is_open_locally: bool,
    /// Whether the handler restricts itself to the client's job types. If it doesn't, tokens that are limited to some
    /// types are refused.
    pub(crate) is_scoped: bool,
    /// Chooses which concurrency limit applies to a request.
    pub(crate) lane: fn(&Parts) -> Lane,
    /// Returns the maximum size of the body in bytes. If this is `None`, the body isn't read.
    pub(crate) max_body: Option<fn(&Settings) -> usize>,
    /// How many files of code the body may have. If there are any, the ceilings' `max_code` replaces `max_body`.
    pub(crate) max_files: usize,
    /// What happens to a large response if there is no memory for it.
    pub(crate) when_full: WhenFull,
}

impl Policy {
    fn authorize(&self, client: &Client) -> Result<(), Problem> {
        let Some(role) = self.role else { return Ok(()) };
        if self.is_open_locally && *client == Client::OtherLocalUser {
            return Ok(());
        }
        client.check(role)?;
        if self.is_scoped { Ok(()) } else { client.check_all_types() }
    }
}

/// Authorises a request, reads its body, waits until the concurrency limits allow it, and then runs its handler.
///
/// A command that has opened the database itself is the only client of its process, so none of this applies to it.
pub(crate) async fn admit(
    State((app, policy)): State<(Arc<App>, Policy)>,
    client: Client,
    path: Result<RawPathParams, RawPathParamsRejection>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    if client == Client::CommandLine {
        return Ok(next.run(request).await);
    }
    policy.authorize(&client)?;
    // A handler's `Path` would refuse the same, but in plain text.
    path.map_err(|error| Problem::bad_request(format!("cannot read the path: {error}")))?;
    if let Some(tenant) = client.tenant()
        && app.tenants()?.overlap(&tenant).is_some()
    {
        let problem = Problem::name_overlap(format!("the name `{tenant}` overlaps the operator's job types"));
        return Err(problem.hint(format!("the operator finds the cause with `GET /v1/tenants/{tenant}`")));
    }
    let mut revoked = Box::pin(revoked(app.clone(), policy, client.clone()));
    let (mut head, body) = request.into_parts();
    let slot = head.extensions.remove::<Arc<Slot>>();
    if let Some(slot) = &slot {
        slot.assign(client.name());
    }

    let lane = (policy.lane)(&head);
    let (body, permits) = unless_revoked(&mut revoked, enter(&app, policy, lane, &client, body)).await??;
    let held = (slot.map(Busy::new), permits);
    match lane {
        Lane::Immediate => handle(app, policy, client, head, body, next).await,
        // These only wait. A claim that is dropped gives its jobs back.
        Lane::Claim | Lane::LongPoll => unless_revoked(revoked, handle(app, policy, client, head, body, next)).await?,
        Lane::Stream => {
            let response = unless_revoked(&mut revoked, handle(app, policy, client, head, body, next)).await??;
            // The response is still being streamed after this function returns, so its body takes over the permits. The
            // stream ends early if the token is revoked.
            let end = holding(held, revoked);
            Ok(response.map(|body| Body::from_stream(body.into_data_stream().take_until(end))))
        }
        // The store finishes an operation even if the client disconnects. The handler does too, so that it holds the
        // permits until then. Otherwise, a client could bypass the limits by disconnecting.
        Lane::Probe | Lane::Renewal | Lane::Ordinary => {
            let response = holding((held, app.working.token()), handle(app, policy, client, head, body, next));
            uncancellable::run(response).await.map_err(|_| Problem::aborted())?
        }
        // So does a deployment, unless its token is revoked. A repeat holds its own permits only while it waits.
        Lane::Deployment => {
            let load = |request| holding(held, unless_revoked(revoked, next.run(request)));
            let response = loading::respond(&app, &client, head, body, load).await?;
            app.unsent.count(response, client.name(), policy.when_full).await
        }
    }
}

/// Runs the handler, and counts its response against the limit on unsent memory.
async fn handle(
    app: Arc<App>,
    policy: Policy,
    client: Client,
    head: Parts,
    body: Bytes,
    next: Next,
) -> Result<Response, Problem> {
    let response = next.run(Request::from_parts(head, body.into())).await;
    app.unsent.count(response, client.name(), policy.when_full).await
}

/// Reads the body, and only then acquires permits from the concurrency limit `lane`, so that a slow sender doesn't keep
/// other requests waiting.
async fn enter(
    app: &App,
    policy: Policy,
    lane: Lane,
    client: &Client,
    body: Body,
) -> Result<(Bytes, Vec<Permit>), Problem> {
    let (bytes, memory) = match policy.max_body.map(|limit| limit(&app.settings())) {
        Some(_) if policy.max_files > 0 => {
            body::read_deployment(body, policy.max_files, &app.settings(), &app.capacity, client).await?
        }
        Some(limit) => body::read(body, limit, &app.capacity, client.name()).await?,
        None => (Vec::new(), None),
    };
    let mut permits = app.capacity.enter(lane, client.name(), bytes.len()).await?;
    if let Some(memory) = memory {
        permits.push(memory);
    }
    Ok((bytes.into(), permits))
}

/// Waits until the client's token is removed or changed, and returns the problem that ends its open request.
async fn revoked(app: Arc<App>, policy: Policy, client: Client) -> Problem {
    let mut settings = app.watch_settings();
    let mut tenants = app.settings().worker.job_types.tenants.changes();
    let is_tenant = client.tenant().is_some();
    loop {
        let current = client.again(&settings.borrow_and_update());
        if policy.role.is_some() && current != client {
            return match policy.authorize(&current) {
                Ok(()) => Problem::unavailable("the token's permissions have changed", 1).hint("repeat the request"),
                Err(problem) => problem,
            };
        }
        // `changed` can't fail, because `app` owns the senders.
        tokio::select! {
            _ = settings.changed() => {}
            _ = tenants.changed(), if is_tenant => {}
        }
    }
}

async fn unless_revoked<T>(
    revoked: impl Future<Output = Problem>,
    work: impl Future<Output = T>,
) -> Result<T, Problem> {
    tokio::select! {
        biased;
        problem = revoked => Err(problem),
        output = work => Ok(output),
    }
}

/// Keeps `_guard` until `work` completes or is dropped.
async fn holding<G, T>(_guard: G, work: impl Future<Output = T>) -> T {
    work.await
}
