//! Limits the parts of a plugin that wasmtime copies for each attempt, because the memory limit doesn't cover the
//! copies.

use wasmparser::{CustomSectionReader, ElementItems, ElementKind, KnownCustom, Name, Payload};

use super::error::LoadError;

/// The maximum number of items in passive element segments. Each takes 16 bytes.
const MAX_PASSIVE: usize = 100_000;

/// The maximum length of a function or module name, in bytes. When a guest traps, wasmtime copies both names for each
/// stack frame.
const MAX_NAME: usize = 64 << 10;

/// Counts the items of passive element segments, which each instance gets a copy of.
#[derive(Default)]
pub(super) struct PassiveElements(usize);

impl PassiveElements {
    /// Adds the passive items of one parsed section to the count. Fails once there are too many.
    pub(super) fn count(&mut self, payload: &Payload<'_>) -> Result<(), LoadError> {
        let Payload::ElementSection(segments) = payload else { return Ok(()) };
        for segment in segments.clone() {
            let segment = segment?;
            let items = match segment.items {
                ElementItems::Functions(items) => items.count(),
                ElementItems::Expressions(_, items) => items.count(),
            };
            if matches!(segment.kind, ElementKind::Passive) {
                self.0 += items.max(1) as usize;
            }
        }
        if self.0 > MAX_PASSIVE {
            return Err(LoadError::TooLarge(format!("it has more than {MAX_PASSIVE} passive table elements")));
        }
        Ok(())
    }
}

/// Returns whether `section` is a name section with a name over [`MAX_NAME`] bytes. The caller drops such a section,
/// and stack frames then show function numbers.
pub(super) fn has_huge_name(section: &CustomSectionReader<'_>) -> bool {
    let KnownCustom::Name(names) = section.as_known() else { return false };
    names.map_while(Result::ok).any(|names| match names {
        Name::Module { name, .. } => name.len() > MAX_NAME,
        Name::Function(names) => names.into_iter().map_while(Result::ok).any(|naming| naming.name.len() > MAX_NAME),
        _ => false,
    })
}
