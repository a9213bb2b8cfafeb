//! Calls a typed export with a job's payload, and turns its return value into what a handler would have returned.

use std::mem::take;
use std::sync::Arc;

use bytesize::ByteSize;
use wasmtime::Store;
use wasmtime::component::{Component, ComponentExportIndex, Func, InstancePre, Val};

use super::allocations::Allocations;
use super::arguments::{Arguments, PayloadError, arguments};
use super::exports::{ExportError, select, with_exports};
use super::footprint::{MAX_OVERHEAD_WITHOUT_FLAGS, counted_size, overhead};
use super::json::{secret_in_bytes, to_json};
use super::signature::{Signature, Type};
use crate::attempt::outcome::{GuestReturn, secret_in_result};
use crate::attempt::state::{Attempt, CopyLimit, Host};
use crate::attempt::tasks;
use crate::bindings::jobq::handler::types::{DelayedRetry, JobError};
use crate::grants::secrets::Secrets;
use crate::limits::memory::ValuesExceedMemory;
use crate::services::steps::Refusal;

/// The most bytes of payload that are converted on the attempt's own thread.
const MAX_INLINE_PAYLOAD: usize = 16 << 10;

/// The most memory that checking a payload outside an attempt may take. The rest of a larger one isn't checked.
const MAX_CHECKED: usize = 16 << 20;

/// wasmtime copies the arguments of a call, so the host holds them twice.
const COPIES: usize = 2;

/// A function of a linked component that is called with dynamic values.
pub(crate) struct TypedExport {
    linked: InstancePre<Host>,
    name: String,
    index: ComponentExportIndex,
    signature: Arc<Signature>,
    /// See [`overhead`].
    result_overhead: usize,
}

impl TypedExport {
    /// Selects the function that `wanted` names, or else the component's only one.
    pub(crate) fn new(linked: InstancePre<Host>, wanted: Option<&str>) -> Result<Self, ExportError> {
        let component = linked.component().clone();
        with_exports(&component, |functions| {
            let (function, signature) = select(functions, wanted)?;
            let interface = function.interface.and_then(|name| component.get_export_index(None, name));
            let index = component.get_export_index(interface.as_ref(), function.name).ok_or(ExportError::NoFunction)?;
            let result_overhead = signature.result.as_ref().map_or(1, overhead);
            Ok(Self { linked, name: function.full_name(), index, signature: Arc::new(signature), result_overhead })
        })
    }

    pub(crate) fn component(&self) -> &Component {
        self.linked.component()
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn is_async(&self) -> bool {
        self.signature.is_async
    }

    /// Returns why `payload` doesn't fit the function's parameters, if it doesn't.
    pub(crate) fn mismatch(&self, payload: &str) -> Option<String> {
        match arguments(payload, &self.signature.parameters, MAX_CHECKED) {
            Err(PayloadError::Mismatch { path, problem }) => Some(format!("`payload{path}` {problem}")),
            Ok(_) | Err(PayloadError::TooLarge) => None,
        }
    }

    /// Converts the payload, and then runs the guest. Leaves the function in the store for a later attempt.
    pub(crate) async fn call(&self, store: &mut Store<Host>, payload: String) -> wasmtime::Result<GuestReturn> {
        let room = store.data().memory.room();
        let Arguments { values, size } = match self.convert(payload, room / COPIES).await? {
            Ok(arguments) => arguments,
            Err(PayloadError::TooLarge) => return Err(ValuesExceedMemory::Arguments.into()),
            Err(PayloadError::Mismatch { path, problem }) => {
                let message = store.data().attempt.output.secrets().redact(format!("`payload{path}` {problem}"));
                return Ok(GuestReturn::Refused(Refusal::Fatal(message)));
            }
        };
        store.data_mut().memory.set_argument_bytes(size * COPIES);

        let function = self.instantiate(store).await?;
        store.data_mut().copy_limit = self.copy_limit(store.data().copy_limit, &values);
        let returned = if self.is_async() {
            self.call_async(store, function, values).await?
        } else {
            self.call_sync(store, function, values).await?
        };

        let host = store.data_mut();
        host.memory.set_argument_bytes(0);
        host.function = Some(function);
        Ok(returned)
    }

    async fn convert(&self, payload: String, max_size: usize) -> wasmtime::Result<Result<Arguments, PayloadError>> {
        let is_small = payload.len() <= MAX_INLINE_PAYLOAD;
        let signature = Arc::clone(&self.signature);
        let convert = move || arguments(&payload, &signature.parameters, max_size);
        Ok(if is_small { convert() } else { tokio::task::spawn_blocking(convert).await? })
    }

    async fn instantiate(&self, store: &mut Store<Host>) -> wasmtime::Result<Func> {
        if let Some(warm) = store.data_mut().function.take() {
            return Ok(warm);
        }
        let instance = self.linked.instantiate_async(&mut *store).await?;
        instance.get_func(store, self.index).ok_or_else(|| wasmtime::format_err!("`{}` is not a function", self.name))
    }

    /// A synchronous function's result is copied after it has returned. An asynchronous one passes its result to a host
    /// call, which can't be distinguished from other host calls.
    fn copy_limit(&self, limit: CopyLimit, arguments: &[Val]) -> CopyLimit {
        let limit = CopyLimit { result_overhead: Some(self.result_overhead), ..limit };
        if self.is_async() {
            return CopyLimit { call_overhead: Some(MAX_OVERHEAD_WITHOUT_FLAGS), ..limit };
        }
        CopyLimit { allocations: Some(Allocations::of(arguments, &self.signature.parameters)), ..limit }
    }

    async fn call_sync(
        &self,
        store: &mut Store<Host>,
        function: Func,
        values: Vec<Val>,
    ) -> wasmtime::Result<GuestReturn> {
        let mut results = empty_results(&self.signature);
        function.call_async(&mut *store, &values, &mut results).await?;
        store.data_mut().copy_limit.allocations = None;
        store.data_mut().memory.release_reserve();
        finish(store.data_mut(), results, &self.signature, self.result_overhead)
    }

    async fn call_async(
        &self,
        store: &mut Store<Host>,
        function: Func,
        values: Vec<Val>,
    ) -> wasmtime::Result<GuestReturn> {
        let signature = Arc::clone(&self.signature);
        let overhead = self.result_overhead;
        tasks::run(store, move |accessor| {
            Box::pin(async move {
                let mut results = empty_results(&signature);
                function.call_concurrent(accessor, &values, &mut results).await?;
                accessor.with(|mut store| {
                    let host = store.get();
                    let returned = finish(host, results, &signature, overhead)?;
                    host.attempt.returned = Some(returned.ending());
                    Ok(returned)
                })
            })
        })
        .await
    }
}

/// Returns a placeholder for the function's return value, if it has one.
fn empty_results(signature: &Signature) -> Vec<Val> {
    signature.result.iter().map(|_| Val::Bool(false)).collect()
}

/// Counts the memory that the return value takes, and converts it.
fn finish(
    host: &mut Host,
    mut results: Vec<Val>,
    signature: &Signature,
    overhead: usize,
) -> wasmtime::Result<GuestReturn> {
    let Some((value, ty)) = results.pop().zip(signature.result.as_ref()) else { return Ok(null()) };
    host.memory.count_result(counted_size(&value) * overhead)?;

    let attempt = &mut host.attempt;
    Ok(match (value, ty) {
        (Val::Result(Ok(value)), Type::Result(cases)) => match value.zip(cases["ok"].as_ref()) {
            Some((value, ty)) => result(&value, ty, attempt),
            None => null(),
        },
        (Val::Result(Err(error)), Type::Result(cases)) => match error.zip(cases["err"].as_ref()) {
            Some((error, ty)) => failure(*error, ty, attempt),
            None => retry("the function returned `err`".to_owned()),
        },
        (value, ty) => result(&value, ty, attempt),
    })
}

fn null() -> GuestReturn {
    GuestReturn::Handler(Ok("null".to_owned()))
}

fn retry(message: String) -> GuestReturn {
    GuestReturn::Handler(Err(JobError::Retry(message)))
}

fn result(value: &Val, ty: &Type, attempt: &mut Attempt) -> GuestReturn {
    match json(value, ty, &Secrets::default(), attempt, "it") {
        Ok(json) => {
            let secrets = attempt.output.secrets();
            if !secrets.is_empty() {
                attempt.withheld = secret_in_bytes(value, secrets).map(secret_in_result);
            }
            GuestReturn::Handler(Ok(json))
        }
        Err(too_large) => {
            attempt.withheld = Some(format!("{too_large}; raise that, or return less"));
            null()
        }
    }
}

fn failure(mut error: Val, ty: &Type, attempt: &Attempt) -> GuestReturn {
    if ty.is_job_error()
        && let Some(error) = take_job_error(&mut error)
    {
        return GuestReturn::Handler(Err(error));
    }
    if let Val::String(message) = error {
        return retry(message);
    }
    match json(&error, ty, attempt.output.secrets(), attempt, "the function's error") {
        Ok(json) => retry(json),
        Err(too_large) => GuestReturn::Refused(Refusal::Failed(too_large)),
    }
}

/// Moves the message instead of copying it, because it can be as large as the guest's free memory.
fn take_job_error(error: &mut Val) -> Option<JobError> {
    let Val::Variant(case, Some(payload)) = error else { return None };
    match (case.as_str(), &mut **payload) {
        ("retry", Val::String(message)) => Some(JobError::Retry(take(message))),
        ("fatal", Val::String(message)) => Some(JobError::Fatal(take(message))),
        ("snooze", Val::U64(millis)) => Some(JobError::Snooze(*millis)),
        ("retry-after", Val::Record(fields)) => match &mut fields[..] {
            [(_, Val::String(message)), (_, Val::U64(after_ms))]
            | [(_, Val::U64(after_ms)), (_, Val::String(message))] => {
                Some(JobError::RetryAfter(DelayedRetry { message: take(message), after_ms: *after_ms }))
            }
            _ => None,
        },
        _ => None,
    }
}

/// Returns `value` as JSON without the `secrets` in its bytes, or an error which says that `what` is too large.
fn json(value: &Val, ty: &Type, secrets: &Secrets, attempt: &Attempt, what: &str) -> Result<String, String> {
    let max_len = attempt.limits.max_result;
    to_json(value, ty, secrets, max_len)
        .ok_or_else(|| format!("{what} is larger as JSON than `max_result` allows ({})", ByteSize::b(max_len as u64)))
}
