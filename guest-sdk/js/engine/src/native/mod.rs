//! The functions that the JavaScript half of the engine calls.
//!
//! A function of the host that fails throws an `Error` whose `payload` is `{ tag, val }`, after the case of its WIT
//! variant. rquickjs applies `rename_types` to the names of functions too.

mod attempt;
mod http;
mod interpreter;
mod intl;
mod io;
mod modes;
mod reuse;
mod sockets;
mod workflow;

use rquickjs::module::ModuleDef;
use rquickjs::{Ctx, Error, Exception, IntoJs, Module, Object, Result};

/// Returns an object with one property for each module of this folder.
pub(crate) fn functions<'js>(ctx: &Ctx<'js>) -> Result<Object<'js>> {
    let modules = Object::new(ctx.clone())?;
    add::<attempt::js_functions>(&modules, "attempt")?;
    add::<http::js_functions>(&modules, "http")?;
    add::<interpreter::js_functions>(&modules, "interpreter")?;
    add::<intl::js_functions>(&modules, "intl")?;
    add::<io::js_functions>(&modules, "io")?;
    add::<modes::js_functions>(&modules, "modes")?;
    add::<reuse::js_functions>(&modules, "reuse")?;
    add::<sockets::js_functions>(&modules, "sockets")?;
    add::<workflow::js_functions>(&modules, "workflow")?;
    Ok(modules)
}

/// Evaluates the native module `M`, and adds its exports to `modules` as `name`.
pub(crate) fn add<M: ModuleDef>(modules: &Object<'_>, name: &str) -> Result<()> {
    let (module, promise) = Module::evaluate_def::<M, _>(modules.ctx().clone(), name)?;
    promise.finish::<()>()?;
    modules.set(name, module.namespace()?)
}

/// Throws the error of a host function.
fn throw<'js>(ctx: &Ctx<'js>, tag: &str, value: impl IntoJs<'js>) -> Error {
    let create = || {
        let payload = Object::new(ctx.clone())?;
        payload.set("tag", tag)?;
        payload.set("val", value)?;
        let error = Exception::from_message(ctx.clone(), tag)?;
        error.set("payload", payload)?;
        Ok(error)
    };
    create().map_or_else(|error| error, Exception::throw)
}
