//! Converts a JSON payload to the arguments of a function, in limited memory.
//!
//! Each value is read from its own JSON text, so that a number never passes through a type that would round it.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_PAD_INDIFFERENT;
use serde::Deserializer as _;
use serde::de::{self, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;
use wasmtime::component::Val;

use super::footprint::{VALUE, shallow_size};
use super::signature::{Cases, Fields, Integer, Type};

/// An error quotes at most this many characters of a value or a name.
const SHOWN: usize = 40;

/// An error lists at most this many fields or cases.
const LISTED: usize = 20;

/// The arguments of one call.
pub(super) struct Arguments {
    pub(super) values: Vec<Val>,
    /// The bytes of host memory that they take.
    pub(super) size: usize,
}

/// Why a payload can't be converted.
#[derive(Debug)]
pub(super) enum PayloadError {
    /// The value at `path`, such as `.sizes[2].width`, doesn't fit its type. The message is the path followed by
    /// `problem`.
    Mismatch { path: String, problem: String },
    /// The arguments would take too much memory.
    TooLarge,
}

type Result<T> = std::result::Result<T, PayloadError>;

/// Converts `payload` to the values of `parameters`, which may take at most `max_size` bytes.
pub(super) fn arguments(payload: &str, parameters: &Fields, max_size: usize) -> Result<Arguments> {
    let mut reader = Reader { size: 0, max_size };
    let payload = payload.trim_ascii();
    if !payload.starts_with('{') {
        return Err(mismatch(format!("is {}, but must be {}", found(payload), object_with(parameters))));
    }
    let values = reader.fields(payload, parameters)?;
    Ok(Arguments { values, size: reader.size })
}

/// Converts JSON to values, and adds up their size.
struct Reader {
    size: usize,
    max_size: usize,
}

impl Reader {
    fn value(&mut self, json: &str, ty: &Type) -> Result<Val> {
        let Some(value) = self.try_value(json, ty)? else {
            return Err(mismatch(format!("is {}, but must be {}", found(json), expected(ty))));
        };
        self.count(shallow_size(&value))?;
        Ok(value)
    }

    /// Returns `None` if `json` itself doesn't have the form of `ty`, and an error if one of its parts is wrong.
    fn try_value(&mut self, json: &str, ty: &Type) -> Result<Option<Val>> {
        let is_array = json.starts_with('[');
        let is_object = json.starts_with('{');
        Ok(match ty {
            Type::Bool => json.parse().ok().map(Val::Bool),
            Type::Integer(integer) => whole_number(json, *integer),
            Type::Float32 => float(json, f32::is_finite).map(Val::Float32),
            Type::Float64 => float(json, f64::is_finite).map(Val::Float64),
            Type::Char => serde_json::from_str(json).ok().map(Val::Char),
            Type::String => text(json).map(Val::String),
            // Go encodes an empty slice as `null`, unless it has been allocated.
            Type::Bytes | Type::List(_) if json == "null" => Some(Val::List(Vec::new())),
            Type::Flags(_) if json == "null" => Some(Val::Flags(Vec::new())),
            Type::Bytes if is_array => Some(self.list(json, &Type::Integer(Integer::U8))?),
            Type::Bytes => self.base64(json)?,
            Type::List(item) if is_array => Some(self.list(json, item)?),
            Type::Tuple(types) if is_array => self.tuple(json, types)?,
            Type::Record(fields) if is_object => {
                let values = self.fields(json, fields)?;
                Some(Val::Record(fields.keys().cloned().zip(values).collect()))
            }
            Type::Flags(names) if is_array => Some(flags(json, names)?),
            Type::List(_) | Type::Tuple(_) | Type::Record(_) | Type::Flags(_) => None,
            Type::Enum(cases) => self.case(json, cases)?.map(|(name, _)| Val::Enum(name)),
            Type::Variant(cases) => self.case(json, cases)?.map(|(name, payload)| Val::Variant(name, payload)),
            Type::Result(cases) => {
                let result = |(name, payload)| if name == "ok" { Ok(payload) } else { Err(payload) };
                self.case(json, cases)?.map(result).map(Val::Result)
            }
            Type::Option(_) if json == "null" => Some(Val::Option(None)),
            Type::Option(inner) => self.some(json, inner)?.map(|value| Val::Option(Some(Box::new(value)))),
        })
    }

    fn base64(&mut self, json: &str) -> Result<Option<Val>> {
        let Some(bytes) = text(json).and_then(|text| STANDARD_PAD_INDIFFERENT.decode(text).ok()) else {
            return Ok(None);
        };
        self.count(bytes.len().saturating_mul(VALUE))?;
        Ok(Some(Val::List(bytes.into_iter().map(Val::U8).collect())))
    }

    fn list(&mut self, json: &str, item: &Type) -> Result<Val> {
        let mut items = Vec::new();
        for_each_part(json, |_, json| {
            items.push(self.value(json, item)?);
            Ok(())
        })?;
        items.shrink_to_fit();
        Ok(Val::List(items))
    }

    fn tuple(&mut self, json: &str, types: &[Type]) -> Result<Option<Val>> {
        let mut items = Vec::with_capacity(types.len());
        let mut len = 0;
        for_each_part(json, |_, json| {
            if let Some(ty) = types.get(len) {
                items.push(self.value(json, ty)?);
            }
            len += 1;
            Ok(())
        })?;
        Ok(if len == types.len() { Some(Val::Tuple(items)) } else { None })
    }

    /// Returns the values of an object in the order of `fields`.
    fn fields(&mut self, json: &str, fields: &Fields) -> Result<Vec<Val>> {
        let mut given = vec![None; fields.len()];
        for_each_part(json, |name, json| {
            let Some((position, _, ty)) = fields.get_full(name) else {
                return Err(mismatch(format!("is unknown; expected {}", object_with(fields))));
            };
            match given[position].replace(self.value(json, ty)?) {
                Some(_) => Err(mismatch("is given twice".to_owned())),
                None => Ok(()),
            }
        })?;

        let mut values = Vec::with_capacity(fields.len());
        for (value, (name, ty)) in given.into_iter().zip(fields) {
            values.push(match value {
                Some(value) => value,
                None if ty.is_option() => self.value("null", ty)?,
                None => return Err(mismatch(format!("is missing, but must be {}", expected(ty))).in_field(name)),
            });
        }
        Ok(values)
    }

    /// Reads `"name"` for a case without a payload, or `{"name": payload}`.
    fn case(&mut self, json: &str, cases: &Cases) -> Result<Option<(String, Option<Box<Val>>)>> {
        if let Some(name) = text(json) {
            return Ok(if cases.get(&name) == Some(&None) { Some((name, None)) } else { None });
        }
        let Some((name, json)) = only_field(json) else { return Ok(None) };
        let Some(Some(ty)) = cases.get(&name) else { return Ok(None) };
        let payload = self.value(json, ty).map_err(|error| error.in_field(&name))?;
        Ok(Some((name, Some(Box::new(payload)))))
    }

    /// Reads the value of an option that isn't `none`.
    fn some(&mut self, json: &str, inner: &Type) -> Result<Option<Val>> {
        if !inner.is_option() {
            return self.value(json, inner).map(Some);
        }
        match only_field(json) {
            Some((name, json)) if name == "some" => self.value(json, inner).map(Some).map_err(|it| it.in_field(&name)),
            _ => Ok(None),
        }
    }

    fn count(&mut self, bytes: usize) -> Result<()> {
        self.size = self.size.saturating_add(bytes);
        if self.size > self.max_size { Err(PayloadError::TooLarge) } else { Ok(()) }
    }
}

fn text(json: &str) -> Option<String> {
    if json.starts_with('"') { serde_json::from_str(json).ok() } else { None }
}

fn whole_number(json: &str, integer: Integer) -> Option<Val> {
    let number = match text(json) {
        Some(digits) if integer.bits == 64 => digits.parse().ok(),
        _ => json.parse().ok().or_else(|| without_fraction(json)),
    };
    integer.value(number?)
}

/// Reads a number that has a fraction or an exponent, such as `2.0` or `1e+16`, if its exact value is whole.
fn without_fraction(json: &str) -> Option<i128> {
    let (mantissa, exponent) = json.split_once(['e', 'E']).unwrap_or((json, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let fraction = fraction.trim_end_matches('0');
    let digits: i128 = format!("{whole}{fraction}").parse().ok()?;
    let exponent = exponent.parse::<i32>().ok()?.checked_sub(fraction.len().try_into().ok()?)?;
    let scale = 10_i128.checked_pow(exponent.unsigned_abs())?;
    if exponent >= 0 { digits.checked_mul(scale) } else { (digits % scale == 0).then(|| digits / scale) }
}

fn float<F: Copy + std::str::FromStr>(json: &str, is_finite: fn(F) -> bool) -> Option<F> {
    match text(json) {
        Some(name) if matches!(name.as_str(), "NaN" | "Infinity" | "-Infinity") => name.parse().ok(),
        _ => json.parse().ok().filter(|number| is_finite(*number)),
    }
}

fn flags(json: &str, names: &Cases) -> Result<Val> {
    let mut set = Vec::new();
    for_each_part(json, |_, json| {
        let Some(name) = text(json).filter(|name| names.contains_key(name)) else {
            return Err(mismatch(format!("is {}, but must be one of {}", found(json), forms(names))));
        };
        if !set.contains(&name) {
            set.push(name);
        }
        Ok(())
    })?;
    set.shrink_to_fit();
    Ok(Val::Flags(set))
}

/// Returns the name and the value of an object that has exactly one field.
fn only_field(json: &str) -> Option<(String, &str)> {
    if !json.starts_with('{') {
        return None;
    }
    let mut field = None;
    let read = for_each_part(json, |name, json| match field.replace((name.to_owned(), json)) {
        Some(_) => Err(mismatch("is a second field".to_owned())),
        None => Ok(()),
    });
    read.ok().and(field)
}

/// Calls `visit` with the name and JSON text of each field of an object, or each item of an array. An item's name is
/// `""`. If `visit` fails, the field or index is added to the error's path. The parts aren't collected, because that
/// would take memory that isn't counted.
fn for_each_part<'a>(json: &'a str, visit: impl FnMut(&str, &'a str) -> Result<()>) -> Result<()> {
    let mut parts = Parts { visit, error: None };
    let parsed = serde_json::Deserializer::from_str(json).deserialize_any(&mut parts);
    parsed.map_err(|error| parts.error.unwrap_or_else(|| mismatch(format!("is not valid JSON: {error}"))))
}

struct Parts<F> {
    visit: F,
    error: Option<PayloadError>,
}

impl<F> Parts<F> {
    fn stop<E: de::Error>(&mut self, error: PayloadError) -> E {
        self.error = Some(error);
        E::custom("stopped")
    }
}

impl<'a, F: FnMut(&str, &'a str) -> Result<()>> Visitor<'a> for &mut Parts<F> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array or an object")
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut items: A) -> std::result::Result<(), A::Error> {
        let mut index = 0;
        while let Some(item) = items.next_element::<&RawValue>()? {
            (self.visit)("", item.get()).map_err(|error| self.stop(error.inside(&format!("[{index}]"))))?;
            index += 1;
        }
        Ok(())
    }

    fn visit_map<A: MapAccess<'a>>(self, mut fields: A) -> std::result::Result<(), A::Error> {
        while let Some((name, value)) = fields.next_entry::<String, &RawValue>()? {
            (self.visit)(&name, value.get()).map_err(|error| self.stop(error.in_field(&name)))?;
        }
        Ok(())
    }
}

fn mismatch(problem: String) -> PayloadError {
    PayloadError::Mismatch { path: String::new(), problem }
}

impl PayloadError {
    fn in_field(self, name: &str) -> Self {
        self.inside(&format!(".{}", shortened(name).escape_debug()))
    }

    /// Puts `step` in front of the error's path.
    fn inside(mut self, step: &str) -> Self {
        if let Self::Mismatch { path, .. } = &mut self {
            path.insert_str(0, step);
        }
        self
    }
}

/// Describes a value for an error.
fn found(json: &str) -> String {
    shortened(&json.chars().filter(|letter| !letter.is_control()).take(SHOWN + 1).collect::<String>())
}

fn shortened(text: &str) -> String {
    match text.char_indices().nth(SHOWN) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// Names a type, and describes its JSON form.
fn expected(ty: &Type) -> String {
    match ty {
        Type::Bool => "a `bool`: true or false".to_owned(),
        Type::Integer(integer) => {
            let prefix = if integer.is_signed { "an `s" } else { "a `u" };
            format!("{prefix}{}`: an integer from {} to {}", integer.bits, integer.min(), integer.max())
        }
        Type::Float32 => format!("an `f32`: a number within ±{:e}", f32::MAX),
        Type::Float64 => "an `f64`: a number".to_owned(),
        Type::Char => "a `char`: a string of one Unicode scalar value".to_owned(),
        Type::String => "a `string` of valid Unicode".to_owned(),
        Type::Bytes => "a `list<u8>`: a string in base64, or an array of bytes".to_owned(),
        Type::List(_) => "a `list`: an array".to_owned(),
        Type::Tuple(types) => format!("a `tuple`: an array of length {}", types.len()),
        Type::Record(fields) => format!("a `record`: {}", object_with(fields)),
        Type::Flags(names) => format!("`flags`: an array with any of {}", forms(names)),
        Type::Enum(cases) => format!("an `enum`: one of {}", forms(cases)),
        Type::Variant(cases) => format!("a `variant`: one of {}", forms(cases)),
        Type::Result(cases) => format!("a `result`: one of {}", forms(cases)),
        Type::Option(_) => r#"an `option` of an `option`: null or {"some": …}"#.to_owned(),
    }
}

fn object_with(fields: &Fields) -> String {
    if fields.is_empty() {
        return "an empty object, because the function has no parameters".to_owned();
    }
    format!("an object with {}", listed(fields.keys().map(|name| format!("`{}`", shortened(name)))))
}

fn forms(cases: &Cases) -> String {
    listed(cases.iter().map(|(name, payload)| match payload {
        Some(_) => format!(r#"{{"{}": …}}"#, shortened(name)),
        None => format!(r#""{}""#, shortened(name)),
    }))
}

fn listed(items: impl ExactSizeIterator<Item = String>) -> String {
    let others = items.len().saturating_sub(LISTED);
    let list = items.take(LISTED).collect::<Vec<_>>().join(", ");
    if others == 0 { list } else { format!("{list}, and {others} more") }
}
