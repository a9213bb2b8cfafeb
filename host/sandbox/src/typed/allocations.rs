//! Counts the calls of a guest's allocator that pass it a typed export's arguments.
//!
//! A synchronous call enters the guest for each allocation, then for the function, and then for its clean-up, while the
//! host holds the result. wasmtime doesn't say which is which, so the host counts them, following the Canonical ABI.

use wasmtime::component::Val;

use super::signature::{Cases, Fields, Type};

/// If the arguments take more core values than this, they are passed in memory.
const MAX_FLAT_PARAMETERS: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Allocations {
    /// There are at least this many.
    pub(crate) count: usize,
    /// Whether there are no more. Text that isn't ASCII takes up to three, depending on the guest's encoding.
    pub(crate) is_exact: bool,
}

impl Allocations {
    pub(super) fn of(arguments: &[Val], parameters: &Fields) -> Self {
        let is_in_memory = parameters.values().map(flat_values).sum::<usize>() > MAX_FLAT_PARAMETERS;
        let mut allocations = Self { count: is_in_memory.into(), is_exact: true };
        for argument in arguments {
            allocations.add(argument);
        }
        allocations
    }

    fn add(&mut self, value: &Val) {
        if matches!(value, Val::String(_) | Val::List(_)) {
            self.count += 1;
        }
        match value {
            Val::String(text) => self.is_exact &= text.is_ascii(),
            Val::List(items) | Val::Tuple(items) => items.iter().for_each(|item| self.add(item)),
            Val::Record(fields) => fields.iter().for_each(|(_, field)| self.add(field)),
            Val::Variant(_, Some(inner))
            | Val::Option(Some(inner))
            | Val::Result(Ok(Some(inner)) | Err(Some(inner))) => {
                self.add(inner);
            }
            _ => {}
        }
    }
}

fn flat_values(ty: &Type) -> usize {
    let widest = |cases: &Cases| cases.values().flatten().map(flat_values).max().unwrap_or(0);
    match ty {
        Type::String | Type::Bytes | Type::List(_) => 2,
        Type::Tuple(types) => types.iter().map(flat_values).sum(),
        Type::Record(fields) => fields.values().map(flat_values).sum(),
        Type::Variant(cases) | Type::Result(cases) => 1 + widest(cases),
        Type::Option(inner) => 1 + flat_values(inner),
        _ => 1,
    }
}
