//! The Rust bindings generated from `wit/`.

#![allow(missing_docs, unreachable_pub, clippy::all, reason = "generated code")]

/// The version of the contract in `wit/`.
pub(crate) const CONTRACT: &str = "0.1.1";

wasmtime::component::bindgen!({
    path: "wit",
    world: "reusable-job-handler",
    imports: {
        "jobq:handler/queue": async | trappable,
        "jobq:handler/http.send": async | trappable,
        "jobq:handler/tls": async | trappable,
        "jobq:handler/workflow": async | trappable,
        default: trappable,
    },
    exports: { default: async },
});

#[cfg(test)]
mod tests {
    #[test]
    fn the_version_is_that_of_the_wit_file() {
        let wit = include_str!("../wit/handler.wit");
        assert!(wit.starts_with(&format!("package jobq:handler@{};", super::CONTRACT)));
    }
}
