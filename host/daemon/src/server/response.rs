//! Responses that axum has no type for. Each tells `/openapi.json` what a handler returns.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde::Serialize;

use super::paged::Paged;
use super::request::access::Client;

/// JSON with status 201, or 200 if the object already existed.
pub(crate) struct Created<T> {
    pub(super) is_new: bool,
    pub(super) object: T,
}

impl<T: Serialize> IntoResponse for Created<T> {
    fn into_response(self) -> Response {
        let status = if self.is_new { StatusCode::CREATED } else { StatusCode::OK };
        (status, Json(self.object)).into_response()
    }
}

/// The object that a request has changed, or status 204 if the client may not read it.
pub(crate) struct IfReadable<T>(Option<T>);

impl<T> IfReadable<T> {
    pub(super) fn new(client: &Client, object: T) -> Self {
        if client.may_read() { Self(Some(object)) } else { Self(None) }
    }
}

impl<T: Serialize> IntoResponse for IfReadable<T> {
    fn into_response(self) -> Response {
        match self.0 {
            Some(object) => Json(object).into_response(),
            None => StatusCode::NO_CONTENT.into_response(),
        }
    }
}

/// A stream of server-sent events.
pub(crate) struct Events(pub(super) Response);

impl IntoResponse for Events {
    fn into_response(self) -> Response {
        self.0
    }
}

/// JSON, unless the client asked for a stream.
pub(crate) enum JsonOrEvents<T> {
    Json(Paged<T>),
    Events(Events),
}

impl<T> IntoResponse for JsonOrEvents<T> {
    fn into_response(self) -> Response {
        match self {
            Self::Json(object) => object.into_response(),
            Self::Events(events) => events.into_response(),
        }
    }
}

/// The contents of a file.
pub(crate) struct Binary(pub(super) Vec<u8>);

impl IntoResponse for Binary {
    fn into_response(self) -> Response {
        self.0.into_response()
    }
}
