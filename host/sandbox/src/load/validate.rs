//! Validates a component, and finds out which feature an invalid one needs.

use wasmparser::{Validator, WasmFeatures};

use super::error::LoadError;

/// The features that `wasm_extensions` turns on.
const EXTENSIONS: WasmFeatures = WasmFeatures::EXCEPTIONS
    .union(WasmFeatures::GC)
    .union(WasmFeatures::GC_TYPES)
    .union(WasmFeatures::MEMORY64)
    .union(WasmFeatures::WIDE_ARITHMETIC);

/// The prefix that drafts of WASI 0.3 gave to the names of asynchronous functions. No feature makes such a name valid.
const DRAFT_NAME: &str = "[async";

/// Validates `component` for an engine with `features`.
///
/// A component needs a feature if it is valid with all features, and invalid without that one.
pub(super) fn validate(component: &[u8], features: WasmFeatures) -> Result<(), LoadError> {
    let validate = |features| Validator::new_with_features(features).validate_all(component).map(drop);
    let Err(error) = validate(features) else { return Ok(()) };

    if let Err(error) = validate(WasmFeatures::all()) {
        let quotes_draft_name = error.message().contains(DRAFT_NAME);
        return Err(if quotes_draft_name { LoadError::Wasi3Draft } else { error.into() });
    }

    let needs = |wanted: WasmFeatures| {
        let missing = wanted - features;
        !missing.is_empty() && validate(WasmFeatures::all() - missing).is_err()
    };
    Err(if needs(WasmFeatures::CM_ASYNC) {
        LoadError::AsyncOfTenant
    } else if needs(WasmFeatures::CM_THREADING) {
        LoadError::ComponentThreads
    } else if needs(WasmFeatures::CM_ASYNC_STACKFUL) {
        LoadError::Stackful
    } else if needs(component_model_features()) {
        LoadError::NewerFeature(error.to_string())
    } else if needs(WasmFeatures::LEGACY_EXCEPTIONS) {
        LoadError::LegacyExceptions
    } else if needs(WasmFeatures::COMPACT_IMPORTS | WasmFeatures::CUSTOM_DESCRIPTORS) {
        LoadError::OptimiserFeatures
    } else if needs(EXTENSIONS) {
        LoadError::ExtensionsOff(error.to_string())
    } else {
        error.into()
    })
}

fn component_model_features() -> WasmFeatures {
    WasmFeatures::all().iter_names().filter(|(name, _)| name.starts_with("CM")).map(|(_, feature)| feature).collect()
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn what_an_optimiser_introduces_by_itself_has_a_remedy() {
        let compact_imports = r#"(module (import "a" (item "b" (func)) (item "c" (func))))"#;
        let exact_type = "(module (type $box (struct)) (global (ref null (exact $box)) (ref.null none)))";
        for text in [compact_imports, exact_type] {
            let module = wat::parse_str(text).unwrap();
            assert_matches!(validate(&module, WasmFeatures::WASM3), Err(LoadError::OptimiserFeatures), "{text}");
        }
    }
}
