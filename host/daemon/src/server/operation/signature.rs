//! Derives an operation's body, response and status from the signature of its handler.
//!
//! axum's untyped `Request`, `Response` and `StatusCode` deliberately don't implement these traits, so a route that
//! can't be documented doesn't compile.
//!
//! The `aide` crate uses the same technique, but has a single schema generator. jobq needs two, because requests and
//! responses differ in which fields are required. `utoipa` would need each response declared by hand.

use crate::server::response::Binary;
use axum::Json;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponseParts, NoContent};
use schemars::JsonSchema;

use super::Operation;
use crate::server::paged::Paged;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::{JsonBody, RawBody};
use crate::server::request::parameters::Parameters;
use crate::server::request::precondition::IfMatch;
use crate::server::response::{Created, Events, IfReadable, JsonOrEvents};

/// A request handler whose argument and return types determine its entry in the OpenAPI document.
pub(in crate::server) trait Signature<Arguments> {
    fn describe(operation: Operation) -> Operation;
}

macro_rules! impl_signature {
    ($($argument:ident),*) => {
        impl<F, R, $($argument: Input),*> Signature<($($argument,)*)> for F
        where
            F: FnOnce($($argument),*) -> R,
            R: Future<Output: Output>,
        {
            fn describe(operation: Operation) -> Operation {
                $(let operation = $argument::describe(operation);)*
                <R::Output as Output>::describe(operation)
            }
        }
    };
}

impl_signature!();
impl_signature!(A);
impl_signature!(A, B);
impl_signature!(A, B, C);
impl_signature!(A, B, C, D);
impl_signature!(A, B, C, D, E);
impl_signature!(A, B, C, D, E, G);
impl_signature!(A, B, C, D, E, G, H);

/// A type that a request handler can take. Types that read the body add its schema to the operation.
trait Input {
    fn describe(operation: Operation) -> Operation {
        operation
    }
}

impl<T> Input for State<T> {}
impl Input for Path<String> {}
impl Input for Author {}
impl Input for Client {}
impl Input for HeaderMap {}
impl Input for Parameters {}

impl Input for IfMatch {
    fn describe(operation: Operation) -> Operation {
        operation
            .header("If-Match", "Fail with 412 unless this is the `digest` of the type's newest version.")
            .header("If-None-Match", "With `*`, fail with 412 if the type is already deployed.")
    }
}

impl<T: JsonSchema> Input for JsonBody<T> {
    fn describe(operation: Operation) -> Operation {
        operation.takes::<T>()
    }
}

impl<T: JsonSchema> Input for RawBody<T> {
    fn describe(operation: Operation) -> Operation {
        operation.takes::<T>()
    }
}

/// A type that a request handler can return. It adds the response's schema and status to the operation.
trait Output {
    fn describe(operation: Operation) -> Operation;
}

impl<T: Output> Output for Result<T, Problem> {
    fn describe(operation: Operation) -> Operation {
        T::describe(operation)
    }
}

impl<Headers: IntoResponseParts, T: Output> Output for (Headers, T) {
    fn describe(operation: Operation) -> Operation {
        T::describe(operation)
    }
}

impl<T: JsonSchema> Output for Json<T> {
    fn describe(operation: Operation) -> Operation {
        operation.responds_with::<T>()
    }
}

impl<T: JsonSchema> Output for Paged<T> {
    fn describe(operation: Operation) -> Operation {
        operation.responds_with::<T>()
    }
}

impl<T: JsonSchema> Output for JsonOrEvents<T> {
    fn describe(operation: Operation) -> Operation {
        let no_content = Some("No body, because the client has already received the end of the stream");
        Operation { no_content, ..<Events as Output>::describe(operation.responds_with::<T>()) }
    }
}

impl<T: JsonSchema> Output for Created<T> {
    fn describe(operation: Operation) -> Operation {
        operation.responds_with::<T>().with_statuses(&[200, 201])
    }
}

impl<T: JsonSchema> Output for IfReadable<T> {
    fn describe(operation: Operation) -> Operation {
        let no_content = Some("Success, with no body because the token lacks the `read` role");
        Operation { no_content, ..operation.responds_with::<T>() }
    }
}

impl Output for NoContent {
    fn describe(operation: Operation) -> Operation {
        operation.with_statuses(&[204])
    }
}

impl Output for Events {
    fn describe(operation: Operation) -> Operation {
        operation.responds_with_text("text/event-stream")
    }
}

impl Output for Binary {
    fn describe(operation: Operation) -> Operation {
        operation.responds_with_text("application/octet-stream")
    }
}

impl Output for String {
    fn describe(operation: Operation) -> Operation {
        operation.responds_with_text("text/plain")
    }
}

impl Output for Result<String, (StatusCode, String)> {
    fn describe(operation: Operation) -> Operation {
        Operation { fails_with_text: true, ..operation.responds_with_text("text/plain") }
    }
}
