//! Parses a file that hasn't been validated, in bounded memory.

use wasmparser::{BinaryReaderError, Parser, Payload};

use super::error::LoadError;

/// The maximum number of modules and components in a file. The parser keeps state for each level of nesting.
const MAX_DEFINITIONS: usize = 1_000;

/// Returns the sections of `wasm`, including nested ones. The caller must stop at the first error.
pub(super) fn sections(wasm: &[u8]) -> impl Iterator<Item = Result<Payload<'_>, LoadError>> {
    let mut definitions = 0;
    Parser::new(0).parse_all(wasm).map(move |payload| {
        let payload = payload.map_err(unreadable)?;
        if matches!(payload, Payload::Version { .. }) {
            definitions += 1;
        }
        if definitions > MAX_DEFINITIONS {
            return Err(LoadError::TooLarge(format!("it has more than {MAX_DEFINITIONS} modules and components")));
        }
        Ok(payload)
    })
}

pub(super) fn unreadable(error: BinaryReaderError) -> LoadError {
    if error.message().starts_with("unexpected end") {
        LoadError::Truncated
    } else {
        LoadError::Invalid(error.to_string())
    }
}
