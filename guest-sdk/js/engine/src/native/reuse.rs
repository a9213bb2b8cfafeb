//! The interface `reuse` of the engine's contract.

#[rquickjs::module(rename_types = "camelCase")]
pub(super) mod functions {
    use crate::bindings::jobq::handler::reuse::{self, Reason};

    #[rquickjs::function]
    pub fn is_enabled() -> bool {
        reuse::is_enabled()
    }

    #[rquickjs::function]
    pub fn retire_for_exit_hook() {
        reuse::retire(Reason::ExitHook);
    }

    #[rquickjs::function]
    pub fn retire_for_late_error() {
        reuse::retire(Reason::LateError);
    }

    #[rquickjs::function]
    pub fn retire_for_open_wait() {
        reuse::retire(Reason::OpenWait);
    }
}
