//! The host memory that wasmtime's dynamic values take.
//!
//! Every item of a list is a whole `Val`, even if it is one byte in the guest. While wasmtime copies a result, it
//! counts bytes against its limit per call, but version 48 doesn't count the allocations for names, or spare capacity.
//! No upstream report is known. `overhead` can be removed once wasmtime counts what it allocates.

use wasmtime::component::Val;

use super::signature::{Cases, Type};

/// The bytes of one value, without what it points to.
pub(super) const VALUE: usize = size_of::<Val>();

/// The most bytes that the allocator adds to an allocation.
const ALLOCATION: usize = 32;

/// The highest [`overhead`] of a type without a list of `flags`. Only a typed export's signature can contain such a
/// list, because the loader refuses it in imports, streams and futures.
pub(crate) const MAX_OVERHEAD_WITHOUT_FLAGS: usize = 8;

/// Returns the size of `value` and its own allocations in bytes, excluding the values inside it. Its vectors must have
/// no spare capacity.
pub(super) fn shallow_size(value: &Val) -> usize {
    let text = |text: &String| size_of::<String>() + ALLOCATION + text.len();
    VALUE
        + match value {
            Val::String(name) | Val::Enum(name) => text(name),
            Val::Variant(name, _) => ALLOCATION + text(name),
            Val::Flags(names) => ALLOCATION + names.iter().map(text).sum::<usize>(),
            Val::Record(fields) => ALLOCATION + fields.iter().map(|(name, _)| text(name)).sum::<usize>(),
            Val::List(_) | Val::Tuple(_) | Val::Option(Some(_)) | Val::Result(_) => ALLOCATION,
            _ => 0,
        }
}

/// Returns the bytes that wasmtime has counted for copying `value` out of a guest.
pub(super) fn counted_size(value: &Val) -> usize {
    let part = |value: &Val| VALUE + counted_size(value);
    let payload = |payload: &Option<Box<Val>>| payload.as_deref().map_or(0, part);
    match value {
        Val::String(text) | Val::Enum(text) => text.len(),
        Val::Flags(names) => names.iter().map(String::len).sum(),
        Val::List(items) | Val::Tuple(items) => items.iter().map(part).sum(),
        Val::Record(fields) => fields.iter().map(|(name, value)| name.len() + part(value)).sum(),
        Val::Variant(name, value) => name.len() + payload(value),
        Val::Option(value) | Val::Result(Ok(value) | Err(value)) => payload(value),
        _ => 0,
    }
}

/// Returns the most bytes that wasmtime allocates for each byte that it counts, when it copies a value of this type.
///
/// Only strings and the items of lists matter, because the limit on a signature's size bounds everything else.
pub(super) fn overhead(ty: &Type) -> usize {
    match ty {
        Type::List(item) => overhead_of_item(item),
        // A guest's strings can be in Latin-1, and converting them to UTF-8 can double their size.
        Type::String => 2,
        _ => highest_inside(ty, overhead),
    }
}

fn overhead_of_item(ty: &Type) -> usize {
    let own = match ty {
        Type::Bool | Type::Integer(_) | Type::Float32 | Type::Float64 | Type::Char => 1,
        // One small allocation each.
        Type::String | Type::Enum(_) | Type::Variant(_) | Type::Result(_) | Type::Option(_) => 2,
        // A vector has room for at least four items.
        Type::Record(fields) if fields.len() == 1 => MAX_OVERHEAD_WITHOUT_FLAGS,
        Type::Bytes | Type::List(_) | Type::Tuple(_) | Type::Record(_) => 5,
        // Each of 32 flags can be a string of one letter.
        Type::Flags(_) => 32,
    };
    own.max(highest_inside(ty, overhead_of_item))
}

/// Returns the highest overhead of the types directly inside `ty`.
fn highest_inside(ty: &Type, overhead: fn(&Type) -> usize) -> usize {
    let of_cases = |cases: &Cases| cases.values().flatten().map(overhead).max();
    let highest = match ty {
        Type::List(inner) | Type::Option(inner) => Some(overhead(inner)),
        Type::Tuple(types) => types.iter().map(overhead).max(),
        Type::Record(fields) => fields.values().map(overhead).max(),
        Type::Variant(cases) | Type::Result(cases) => of_cases(cases),
        _ => None,
    };
    highest.unwrap_or(1)
}
