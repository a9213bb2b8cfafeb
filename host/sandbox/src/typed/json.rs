//! Converts a function's values to JSON.

use std::io;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::ser::Error as _;
use serde::{Serialize, Serializer};
use wasmtime::component::Val;

use super::signature::{Cases, Type};
use crate::grants::secrets::Secrets;

/// The largest integer that every JSON parser reads exactly, according to RFC 7493, section 2.2.
const MAX_SAFE_INTEGER: u64 = (1 << 53) - 1;

/// Returns `value` as JSON, or `None` if that is longer than `max_len` bytes.
///
/// This redacts `secrets` from bytes, because base64 would hide them from the redaction of the whole text.
pub(super) fn to_json(value: &Val, ty: &Type, secrets: &Secrets, max_len: usize) -> Option<String> {
    let mut output = Bounded { bytes: Vec::new(), max_len };
    serde_json::to_writer(&mut output, &Typed { value, ty, secrets }).ok()?;
    String::from_utf8(output.bytes).ok()
}

struct Typed<'a> {
    value: &'a Val,
    ty: &'a Type,
    secrets: &'a Secrets,
}

impl<'a> Typed<'a> {
    fn part(&self, value: &'a Val, ty: &'a Type) -> Self {
        Self { value, ty, secrets: self.secrets }
    }

    fn case<S: Serializer>(
        &self,
        name: &str,
        payload: Option<&'a Val>,
        cases: &'a Cases,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        match (payload, cases.get(name)) {
            (Some(value), Some(Some(ty))) => to.collect_map([(name, self.part(value, ty))]),
            _ => name.serialize(to),
        }
    }

    fn base64(&self, items: &[Val]) -> String {
        STANDARD.encode(self.secrets.redact_bytes(bytes_of(items)))
    }
}

fn bytes_of(items: &[Val]) -> Vec<u8> {
    items.iter().filter_map(|item| if let Val::U8(byte) = item { Some(*byte) } else { None }).collect()
}

/// Returns the name of a secret that a list of bytes in `value` contains as a whole.
pub(super) fn secret_in_bytes<'s>(value: &Val, secrets: &'s Secrets) -> Option<&'s str> {
    match value {
        Val::List(items) if matches!(items.first(), Some(Val::U8(_))) => {
            secrets.whole_in(&String::from_utf8_lossy(&bytes_of(items)))
        }
        Val::List(items) | Val::Tuple(items) => items.iter().find_map(|item| secret_in_bytes(item, secrets)),
        Val::Record(fields) => fields.iter().find_map(|(_, field)| secret_in_bytes(field, secrets)),
        Val::Variant(_, inner) | Val::Option(inner) | Val::Result(Ok(inner) | Err(inner)) => {
            secret_in_bytes(inner.as_deref()?, secrets)
        }
        _ => None,
    }
}

impl Serialize for Typed<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match (self.value, self.ty) {
            (Val::Bool(value), _) => value.serialize(to),
            (Val::U8(number), _) => number.serialize(to),
            (Val::U16(number), _) => number.serialize(to),
            (Val::U32(number), _) => number.serialize(to),
            (Val::U64(number), _) if *number > MAX_SAFE_INTEGER => to.collect_str(number),
            (Val::U64(number), _) => number.serialize(to),
            (Val::S8(number), _) => number.serialize(to),
            (Val::S16(number), _) => number.serialize(to),
            (Val::S32(number), _) => number.serialize(to),
            (Val::S64(number), _) if number.unsigned_abs() > MAX_SAFE_INTEGER => to.collect_str(number),
            (Val::S64(number), _) => number.serialize(to),
            (Val::Float32(number), _) if number.is_finite() => number.serialize(to),
            (Val::Float32(number), _) => name_of(f64::from(*number)).serialize(to),
            (Val::Float64(number), _) if number.is_finite() => number.serialize(to),
            (Val::Float64(number), _) => name_of(*number).serialize(to),
            (Val::Char(letter), _) => letter.serialize(to),
            (Val::String(text) | Val::Enum(text), _) => text.serialize(to),
            (Val::Flags(names), _) => names.serialize(to),
            (Val::List(items), Type::Bytes) => self.base64(items).serialize(to),
            (Val::List(items), Type::List(ty)) => to.collect_seq(items.iter().map(|item| self.part(item, ty))),
            (Val::Tuple(items), Type::Tuple(types)) => {
                to.collect_seq(items.iter().zip(types).map(|(item, ty)| self.part(item, ty)))
            }
            (Val::Record(values), Type::Record(fields)) => to.collect_map(
                values.iter().zip(fields.values()).map(|((name, value), ty)| (name, self.part(value, ty))),
            ),
            (Val::Variant(name, payload), Type::Variant(cases)) => self.case(name, payload.as_deref(), cases, to),
            (Val::Result(Ok(payload)), Type::Result(cases)) => self.case("ok", payload.as_deref(), cases, to),
            (Val::Result(Err(payload)), Type::Result(cases)) => self.case("err", payload.as_deref(), cases, to),
            (Val::Option(None), _) => to.serialize_none(),
            (Val::Option(Some(value)), Type::Option(ty)) if ty.is_option() => {
                to.collect_map([("some", self.part(value, ty))])
            }
            (Val::Option(Some(value)), Type::Option(ty)) => self.part(value, ty).serialize(to),
            _ => Err(S::Error::custom("a value doesn't have its declared type")),
        }
    }
}

/// Returns the name of a number that isn't finite.
fn name_of(number: f64) -> &'static str {
    if number.is_nan() {
        "NaN"
    } else if number > 0.0 {
        "Infinity"
    } else {
        "-Infinity"
    }
}

/// A buffer that refuses to grow beyond `max_len` bytes.
struct Bounded {
    bytes: Vec<u8>,
    max_len: usize,
}

impl io::Write for Bounded {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if bytes.len() > self.max_len - self.bytes.len() {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        self.bytes.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
