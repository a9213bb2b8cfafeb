//! The one QuickJS context of an instance, and calls into the JavaScript half of the engine.

use std::cell::{Cell, OnceCell};
use std::ffi::{c_int, c_void};
use std::ptr::{self, NonNull};

use rquickjs::function::IntoArgs;
use rquickjs::loader::{BuiltinLoader, ImportAttributes, Resolver};
use rquickjs::{CatchResultExt, Context, Ctx, FromJs, Function, Module, Object, Persistent, Result, Runtime};
use rquickjs::{Value, WriteOptions, qjs};

use crate::bindings::jobq::engine::trace;
use crate::script::phase::{self, Phase};
use crate::{native, script, upstream};

/// The bytes of the stack in linear memory that scripts may use. A deeper call throws a `RangeError`.
///
/// Each call also takes space on the host's stack, whose overflow is a trap. With fuel, a call takes up to 3.3 times as
/// much there, and the host has 4 MiB, so this limit is reached first.
const MAX_STACK: usize = 1120 << 10;

/// The further bytes that the runtime may use to record a rejection, which may be that of a stack overflow.
const SPARE_STACK: usize = 32 << 10;

/// QuickJS calls the interrupt handler every 10,000 branches and calls. Every 16th time is every few milliseconds.
const INTERRUPTS_PER_REPORT: u32 = 16;

thread_local! {
    static CONTEXT: OnceCell<NonNull<qjs::JSContext>> = const { OnceCell::new() };
    /// The exports of runtime/main.js.
    static EXPORTS: OnceCell<Persistent<Object<'static>>> = const { OnceCell::new() };
    static INTERRUPTS: Cell<u32> = const { Cell::new(0) };
    static INTERRUPTS_SINCE_STOP: Cell<u32> = const { Cell::new(0) };
    /// Whether the host has frames from this instance.
    static HAS_REPORTED: Cell<bool> = const { Cell::new(false) };
}

/// Compiles the runtime, a module whose default export takes the native functions.
///
/// This is a step of its own so that the parser's garbage and the source text stay out of the engine's memory.
pub(crate) fn precompile(bundle: String) -> Vec<u8> {
    let runtime = Runtime::new().expect("there is memory for a runtime");
    let context = Context::full(&runtime).expect("there is memory for a context");
    context.with(|ctx| {
        let options = WriteOptions { strip_source: true, ..WriteOptions::default() };
        let bytecode = Module::declare(ctx.clone(), "jobq:runtime", bundle).and_then(|module| module.write(options));
        bytecode.catch(&ctx).unwrap_or_else(|error| panic!("the runtime doesn't compile: {error}"))
    })
}

/// Creates the context, and runs what `precompile` has returned.
pub(crate) fn start(bytecode: Vec<u8>) {
    let runtime = Runtime::new().expect("there is memory for a runtime");
    runtime.set_max_stack_size(MAX_STACK);
    runtime.set_loader(ModuleNames, BuiltinLoader::default());
    runtime.set_host_promise_rejection_tracker(Some(Box::new(track_rejection)));
    let context = Context::full(&runtime).expect("there is memory for a context");
    CONTEXT.with(|cell| cell.set(context.as_raw())).expect("the runtime starts once");
    std::mem::forget((runtime, context));

    let ctx = ctx();
    crate::date::install_parser(&ctx);
    phase::enter(Phase::Building);
    if let Err(error) = run_bundle(&ctx, bytecode).catch(&ctx) {
        panic!("the runtime failed to start: {error}");
    }
    collect_garbage(&ctx);
    // SAFETY: the runtime lives as long as the instance, and the handler ignores its data pointer.
    unsafe { qjs::JS_SetInterruptHandler(raw(&ctx), Some(on_interrupt), ptr::null_mut()) };
    phase::enter(Phase::Attempt);
}

fn run_bundle(ctx: &Ctx<'static>, bytecode: Vec<u8>) -> Result<()> {
    // SAFETY: the build passes what `precompile` of the same module has written.
    let module = unsafe { Module::load(ctx.clone(), &bytecode) }?;
    drop(bytecode);
    let (module, promise) = module.eval()?;
    promise.finish::<()>()?;

    let functions = native::functions(ctx)?;
    functions.set("upstream", upstream::modules(ctx)?)?;
    let exports: Object = module.get::<_, Function>("default")?.call((functions,))?;
    EXPORTS.with(|cell| cell.set(Persistent::save(ctx, exports))).expect("the runtime starts once");
    call(ctx, "defineModules", ())
}

fn track_rejection<'js>(ctx: Ctx<'js>, promise: Value<'js>, reason: Value<'js>, is_handled: bool) {
    // SAFETY: `raw` returns a valid runtime.
    let limit_stack = |bytes: usize| unsafe { qjs::JS_SetMaxStackSize(raw(&ctx), bytes as _) };
    limit_stack(MAX_STACK + SPARE_STACK);
    // If this failure were ignored, the attempt could complete despite the rejection.
    call::<_, ()>(&ctx, "trackRejection", (promise, reason, is_handled)).expect("a rejection can be recorded");
    limit_stack(MAX_STACK);
}

/// Returns the context. An instance has one thread, so it needs no lock.
pub(crate) fn ctx() -> Ctx<'static> {
    let context = CONTEXT.with(|cell| *cell.get().expect("the runtime has started"));
    // SAFETY: the context is never freed, and it is the only one whose values outlive a call.
    unsafe { Ctx::from_raw(context) }
}

/// Returns the runtime of `ctx`, for the functions of QuickJS that rquickjs doesn't wrap.
pub(crate) fn raw(ctx: &Ctx<'_>) -> *mut qjs::JSRuntime {
    // SAFETY: a `Ctx` holds a valid context.
    unsafe { qjs::JS_GetRuntime(ctx.as_raw().as_ptr()) }
}

/// Calls a function that runtime/main.js exports.
pub(crate) fn call<'js, A: IntoArgs<'js>, R: FromJs<'js>>(ctx: &Ctx<'js>, name: &str, args: A) -> Result<R> {
    let exports = EXPORTS.with(|cell| cell.get().cloned()).expect("the runtime has started");
    exports.restore(ctx)?.get::<_, Function>(name)?.call(args)
}

/// Frees unreachable cycles, and postpones the next collection.
pub(crate) fn collect_garbage(ctx: &Ctx<'_>) {
    ctx.run_gc();
    postpone_collection(ctx);
}

/// Lets the heap double before the next collection. A collection writes to every object, so it would copy the whole
/// shared memory of the engine into an attempt or a snapshot.
pub(crate) fn postpone_collection(ctx: &Ctx<'_>) {
    let heap = core::arch::wasm32::memory_size::<0>() << 16;
    // SAFETY: `raw` returns a valid runtime.
    unsafe { qjs::JS_SetGCThreshold(raw(ctx), heap.saturating_add(heap / 4) as _) };
}

/// Tells the host that the frames which it has are no longer where the script is.
pub(crate) fn clear_report() {
    if HAS_REPORTED.replace(false) {
        trace::report("");
    }
}

/// Stops top-level code that can't continue without an attempt, and otherwise reports the stack now and then.
unsafe extern "C" fn on_interrupt(_: *mut qjs::JSContext, _: *mut c_void) -> c_int {
    if phase::is_stopped() {
        // Only code that ignores the error and tries again is still running after this many calls.
        INTERRUPTS_SINCE_STOP.set(INTERRUPTS_SINCE_STOP.get() + 1);
        return c_int::from(INTERRUPTS_SINCE_STOP.get() > INTERRUPTS_PER_REPORT);
    }
    let count = INTERRUPTS.get() + 1;
    INTERRUPTS.set(count % INTERRUPTS_PER_REPORT);
    if count == INTERRUPTS_PER_REPORT {
        let ctx = ctx();
        match call::<_, String>(&ctx, "currentFrames", ()) {
            Ok(frames) if frames.is_empty() => {}
            Ok(frames) => {
                trace::report(&frames);
                HAS_REPORTED.set(true);
            }
            // The stack or the memory is nearly full. The script finds that out for itself.
            Err(_) => drop(ctx.catch()),
        }
    }
    0
}

/// Resolves an import to one of the modules that `defineModules` has declared.
struct ModuleNames;

impl Resolver for ModuleNames {
    fn resolve<'js>(
        &mut self,
        ctx: &Ctx<'js>,
        base: &str,
        name: &str,
        _: Option<ImportAttributes<'js>>,
    ) -> Result<String> {
        if base == script::LINK_CHECK {
            return Ok(name.to_owned());
        }
        call(ctx, "resolveImport", (name,))
    }
}
