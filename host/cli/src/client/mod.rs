//! The client of the HTTP API, through which commands read and change the queue.
//!
//! A command builds a [`Call`]. It goes to the daemon at `--url` or `JOBQ_URL` if there is one, and otherwise to the
//! same router in this process.

mod call;
mod connector;
pub(crate) mod probe;
mod proxy;
mod refusal;
mod remote;

use std::cell::Cell;
use std::error::Error;

use anyhow::Context as _;
use http_body_util::{BodyExt, Limited};
use hyper::Response;
use hyper::body::{Body, Bytes};
use jobq_config::Role;
use jobq_daemon::api::fleet::daemons::Daemons;
use jobq_daemon::api::token::Session;
use jobq_daemon::server::{InProcess, TIME};
use jobq_queue::Timestamp;
use serde::de::DeserializeOwned;

use crate::exit::{Code, Failure};
use crate::print::output::print_stderr;

pub(crate) use self::call::{Call, job_path, segment};
pub(crate) use self::refusal::{Refusal, job_failure};
pub(crate) use self::remote::{DaemonUrl, Remote};

/// The maximum size of a response. It has room for the largest payload and result.
const MAX_RESPONSE_BYTES: usize = 2 << 30;

/// The API of the queue that a command acts on.
pub(crate) struct Client {
    transport: Transport,
    /// How far the database's clock is ahead of this machine's, in milliseconds.
    clock_offset: Cell<i64>,
}

enum Transport {
    Remote(Box<Remote>),
    InProcess { api: InProcess, database: String },
}

impl Client {
    pub(crate) fn remote(remote: Remote) -> Self {
        Self::new(Transport::Remote(Box::new(remote)))
    }

    /// `database` names the queue in messages.
    pub(crate) fn in_process(api: InProcess, database: String) -> Self {
        Self::new(Transport::InProcess { api, database })
    }

    fn new(transport: Transport) -> Self {
        Self { transport, clock_offset: Cell::new(0) }
    }

    /// Returns the daemon's URL, or else the name of the database.
    pub(crate) fn name(&self) -> &str {
        match &self.transport {
            Transport::Remote(remote) => &remote.url,
            Transport::InProcess { database, .. } => database,
        }
    }

    /// Returns the time by the database's clock, estimated from earlier responses.
    pub(crate) fn now(&self) -> Timestamp {
        Timestamp::from_millis(Timestamp::now().as_millis().saturating_add(self.clock_offset.get()))
    }

    /// Sends a request, and parses the response. An empty response is parsed as `null`.
    ///
    /// An error response becomes a [`Refusal`].
    pub(crate) async fn send<T: DeserializeOwned>(&self, call: Call) -> anyhow::Result<T> {
        Ok(self.parse(&self.fetch(call).await?)?)
    }

    /// Like [`send`](Self::send), for a response that isn't JSON.
    pub(crate) async fn fetch(&self, call: Call) -> anyhow::Result<Bytes> {
        let response = match &self.transport {
            Transport::Remote(remote) => remote.send(call).await?,
            Transport::InProcess { api, .. } => read_response(api.send(call.to_request("")?).await).await?,
        };
        if let Some(millis) = response.headers().get(TIME).and_then(|value| value.to_str().ok()?.parse::<i64>().ok()) {
            self.clock_offset.set(millis.saturating_sub(Timestamp::now().as_millis()));
        }
        if response.status().is_success() {
            return Ok(response.into_body());
        }
        Err(self.parse::<Refusal>(response.body())?.into())
    }

    /// Returns whether the token is limited to some job types.
    pub(crate) async fn is_limited(&self) -> anyhow::Result<bool> {
        Ok(self.session().await?.types.is_some())
    }

    async fn session(&self) -> anyhow::Result<Session> {
        self.send(Call::get("/v1/session")).await
    }

    /// Fails if the token lacks `role`. A command calls this before making a change if it needs the role afterwards.
    pub(crate) async fn require_role(&self, role: Role) -> anyhow::Result<()> {
        let Session { token, roles, .. } = self.session().await?;
        let role = role.as_str();
        if roles.iter().any(|own| own == role) {
            return Ok(());
        }
        let name = token.unwrap_or_default();
        let failure = Failure::usage(format!("the token `{name}` lacks the role `{role}`"));
        Err(failure.hint("this command needs it to wait for the outcome; nothing has been changed").into())
    }

    fn parse<T: DeserializeOwned>(&self, body: &[u8]) -> Result<T, Failure> {
        serde_json::from_slice(if body.is_empty() { b"null" } else { body }).map_err(|error| {
            let failure =
                Failure::new(Code::Unexpected, format!("cannot read the response from {}: {error}", self.name()));
            failure.hint(format!("check that it is a daemon of this version, {}", env!("CARGO_PKG_VERSION")))
        })
    }

    /// Prints a note if this is a local queue with no daemon, because the user may have meant another queue.
    pub(crate) async fn note_missing_daemon(&self) {
        if let Transport::InProcess { database, .. } = &self.transport
            && let Ok(body) = self.fetch(Call::get("/v1/daemons")).await
            && self.parse(&body).is_ok_and(|Daemons { daemons }| daemons.is_empty())
        {
            print_stderr(format!("note: no daemon is running on `{database}`"));
        }
    }
}

async fn read_response<B>(response: Response<B>) -> anyhow::Result<Response<Bytes>>
where
    B: Body<Error: Into<Box<dyn Error + Send + Sync>>>,
{
    let (head, body) = response.into_parts();
    let body = Limited::new(body, MAX_RESPONSE_BYTES).collect().await.map_err(anyhow::Error::from_boxed);
    Ok(Response::from_parts(head, body.context("the response is incomplete")?.to_bytes()))
}
