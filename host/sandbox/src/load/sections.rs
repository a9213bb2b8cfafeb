//! Parses a file that hasn't been validated, in bounded memory.

use wasmparser::{BinaryReader, Parser, Payload};

use super::error::LoadError;

/// The maximum number of modules and components in a file. The parser keeps state for each level of nesting.
const MAX_DEFINITIONS: usize = 1_000;

/// The bytes of the magic number and the version, which precede the sections.
const HEADER: usize = 8;

/// Returns the sections of `wasm`, including nested ones. The caller must stop at the first error.
pub(super) fn sections(wasm: &[u8]) -> impl Iterator<Item = Result<Payload<'_>, LoadError>> {
    let mut definitions = 0;
    Parser::new(0).parse_all(wasm).map(move |payload| {
        let payload = payload.map_err(|error| if is_truncated(wasm) { LoadError::Truncated } else { error.into() })?;
        if matches!(payload, Payload::Version { .. }) {
            definitions += 1;
        }
        if definitions > MAX_DEFINITIONS {
            return Err(LoadError::TooLarge(format!("it has more than {MAX_DEFINITIONS} modules and components")));
        }
        Ok(payload)
    })
}

/// Returns whether the file ends inside its header or one of its sections.
fn is_truncated(wasm: &[u8]) -> bool {
    let Some(sections) = wasm.get(HEADER..) else { return true };
    let mut reader = BinaryReader::new(sections, 0);
    while reader.read_u8().is_ok() {
        let Ok(len) = reader.read_var_u32() else { return reader.eof() };
        if reader.read_bytes(len as usize).is_err() {
            return true;
        }
    }
    false
}
