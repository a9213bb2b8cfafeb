//! The internals of QuickJS that JavaScript can't reach, and the state of loading a script.

use rquickjs::qjs;

// patches/quickjs/ adds these.
unsafe extern "C" {
    fn JS_GetAsyncContext(runtime: *mut qjs::JSRuntime) -> qjs::JSValue;
    fn JS_SetAsyncContext(runtime: *mut qjs::JSRuntime, value: qjs::JSValue);
    fn JS_GetPendingJobAsyncContext(runtime: *mut qjs::JSRuntime) -> qjs::JSValue;
    fn JS_GetLastRegExpMatch(runtime: *mut qjs::JSRuntime, offsets: &mut [i32; 22]) -> qjs::JSValue;
    fn JS_GetHeapUsage(runtime: *mut qjs::JSRuntime, objects: &mut usize, buffers: &mut usize);
    fn JS_SetUndefinedNameNotes(context: *mut qjs::JSContext, notes: qjs::JSValue);
}

#[rquickjs::module(rename_types = "camelCase")]
pub(super) mod functions {
    use rquickjs::convert::List;
    use rquickjs::{Ctx, Error, Module, Object, Result, Value, qjs};

    use crate::script::phase::{self, Phase};
    use crate::{runtime, script};

    /// Runs the next promise reaction or microtask. Returns false if there is none.
    #[rquickjs::function]
    pub fn run_job(ctx: Ctx<'_>) -> Result<bool> {
        let mut job_context = std::ptr::null_mut();
        // SAFETY: the runtime is valid, and QuickJS only writes to the pointer.
        match unsafe { qjs::JS_ExecutePendingJob(runtime::raw(&ctx), &raw mut job_context) } {
            ..0 => Err(Error::Exception),
            ran => Ok(ran > 0),
        }
    }

    #[rquickjs::function]
    pub fn has_jobs(ctx: Ctx<'_>) -> bool {
        // SAFETY: the runtime is valid.
        unsafe { qjs::JS_IsJobPending(runtime::raw(&ctx)) }
    }

    /// Returns the async context of the job that `run_job` would run, or undefined if there is none.
    #[rquickjs::function]
    pub fn next_job_context(ctx: Ctx<'_>) -> Value<'_> {
        // SAFETY: the function returns a new reference, which the `Value` takes over.
        unsafe { Value::from_raw(ctx.clone(), super::JS_GetPendingJobAsyncContext(runtime::raw(&ctx))) }
    }

    #[rquickjs::function]
    pub fn get_async_context(ctx: Ctx<'_>) -> Value<'_> {
        // SAFETY: the function returns a new reference, which the `Value` takes over.
        unsafe { Value::from_raw(ctx.clone(), super::JS_GetAsyncContext(runtime::raw(&ctx))) }
    }

    #[rquickjs::function]
    pub fn set_async_context(ctx: Ctx<'_>, value: Value<'_>) {
        // SAFETY: the function takes over the new reference.
        unsafe {
            let reference = qjs::JS_DupValue(ctx.as_raw().as_ptr(), value.as_raw());
            super::JS_SetAsyncContext(runtime::raw(&ctx), reference);
        }
    }

    /// Returns the input of the last match of a regular expression, and the start and end of its parts.
    #[rquickjs::function]
    pub fn last_match(ctx: Ctx<'_>) -> List<(Value<'_>, Vec<i32>)> {
        let mut offsets = [0; 22];
        // SAFETY: the function returns a new reference, which the `Value` takes over.
        let input =
            unsafe { Value::from_raw(ctx.clone(), super::JS_GetLastRegExpMatch(runtime::raw(&ctx), &mut offsets)) };
        List((input, offsets.to_vec()))
    }

    /// Returns the size of the instance's memory in bytes.
    #[rquickjs::function]
    pub fn memory_size() -> f64 {
        core::arch::wasm32::memory_size::<0>() as f64 * 65536.0
    }

    /// Returns the bytes that QuickJS has allocated for everything but array buffers, and those of the array buffers.
    #[rquickjs::function]
    pub fn heap_usage(ctx: Ctx<'_>) -> List<(usize, usize)> {
        let mut objects = 0;
        let mut buffers = 0;
        // SAFETY: the runtime is valid.
        unsafe { super::JS_GetHeapUsage(runtime::raw(&ctx), &mut objects, &mut buffers) };
        List((objects, buffers))
    }

    /// Makes QuickJS append `notes[NAME]`, which must be a string, to the error "NAME is not defined".
    #[rquickjs::function]
    pub fn set_undefined_name_notes<'js>(ctx: Ctx<'js>, notes: Object<'js>) {
        // SAFETY: the function takes a reference of its own.
        unsafe { super::JS_SetUndefinedNameNotes(ctx.as_raw().as_ptr(), notes.as_raw()) };
    }

    /// Declares and runs a module whose code finds `exports` in `import.meta`.
    #[rquickjs::function]
    pub fn define_module<'js>(ctx: Ctx<'js>, name: String, code: String, exports: Value<'js>) -> Result<()> {
        let module = Module::declare(ctx, name, code)?;
        let meta: Object = module.meta()?;
        meta.set("exports", exports)?;
        module.eval()?.1.finish()
    }

    /// Returns the `file:line` of a position in the script, if it has one.
    #[rquickjs::function]
    pub fn locate(line: i32, column: i32) -> Option<String> {
        script::locate(line.try_into().ok()?, column.try_into().unwrap_or(0))
    }

    /// Returns whether there is a host to call.
    #[rquickjs::function]
    pub fn is_attempt() -> bool {
        phase::current() == Phase::Attempt
    }

    #[rquickjs::function]
    pub fn record_effect(what: String) {
        phase::record_effect(&what);
    }

    #[rquickjs::function]
    pub fn stop_loading() {
        phase::stop();
    }
}
