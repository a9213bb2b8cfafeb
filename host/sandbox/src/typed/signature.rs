//! The parameters and the return type of a function, as far as JSON can express them.

use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use thiserror::Error;
use wasmtime::component::types::ComponentFunc;
use wasmtime::component::{self, Val};

/// The maximum size of a signature, in bytes. A type that is used twice counts twice, so a few lines of WIT could
/// otherwise take gigabytes.
const MAX_SIZE: usize = 1 << 20;

/// The bytes that each type, field, case or flag counts as, besides its name.
const PART_SIZE: usize = 64;

/// Why jobq can't call a function.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq, Serialize, Deserialize)]
pub enum Uncallable {
    /// It takes or returns a resource, or is a method of one.
    #[error("its signature has a resource, which JSON can't express")]
    Resource,
    /// It takes or returns a stream, a future or an error context.
    #[error("its signature has a stream or a future, which JSON can't express")]
    Stream,
    /// It has a type that is newer than WASI 0.3.0.
    #[error("its signature has a type that is newer than WASI 0.3.0")]
    NewerType,
    /// Its types have too many parts.
    #[error("its signature has more than about 15,000 types, fields and cases")]
    TooLarge,
}

#[derive(Debug)]
pub(super) struct Signature {
    pub(super) parameters: Fields,
    pub(super) result: Option<Type>,
    pub(super) is_async: bool,
}

/// The fields of a record or the parameters of a function, in their declared order.
pub(super) type Fields = IndexMap<String, Type>;

/// The cases of a variant, an enum or a result with their payloads, or the names of flags.
pub(super) type Cases = IndexMap<String, Option<Type>>;

#[derive(Debug, PartialEq)]
pub(super) enum Type {
    Bool,
    Integer(Integer),
    Float32,
    Float64,
    Char,
    String,
    /// `list<u8>`.
    Bytes,
    List(Box<Type>),
    Tuple(Vec<Type>),
    Record(Fields),
    Flags(Cases),
    Enum(Cases),
    Variant(Cases),
    /// The cases are `ok` and `err`.
    Result(Cases),
    Option(Box<Type>),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Integer {
    pub(super) is_signed: bool,
    pub(super) bits: u32,
}

impl Integer {
    pub(super) const U8: Self = Self { is_signed: false, bits: 8 };

    pub(super) fn min(self) -> i128 {
        if self.is_signed { -(1 << (self.bits - 1)) } else { 0 }
    }

    pub(super) fn max(self) -> i128 {
        self.min() + (1 << self.bits) - 1
    }

    /// Returns `None` if `number` is out of range.
    pub(super) fn value(self, number: i128) -> Option<Val> {
        match (self.is_signed, self.bits) {
            (false, 8) => number.try_into().ok().map(Val::U8),
            (false, 16) => number.try_into().ok().map(Val::U16),
            (false, 32) => number.try_into().ok().map(Val::U32),
            (false, _) => number.try_into().ok().map(Val::U64),
            (true, 8) => number.try_into().ok().map(Val::S8),
            (true, 16) => number.try_into().ok().map(Val::S16),
            (true, 32) => number.try_into().ok().map(Val::S32),
            (true, _) => number.try_into().ok().map(Val::S64),
        }
    }
}

impl Signature {
    pub(super) fn of(function: &ComponentFunc) -> Result<Self, Uncallable> {
        let mut reader = Reader { size: 0 };
        let parameters = reader.fields(function.params())?;
        let result = reader.optional(function.results().next())?;
        Ok(Self { parameters, result, is_async: function.async_() })
    }
}

impl Type {
    pub(super) const fn is_option(&self) -> bool {
        matches!(self, Self::Option(_))
    }

    /// Returns whether this is `job-error` of `jobq:handler/types`. The types of a compiled component are structural,
    /// so this compares the cases.
    pub(super) fn is_job_error(&self) -> bool {
        let millis = || Self::Integer(Integer { is_signed: false, bits: 64 });
        let delayed_retry = Fields::from([("message".to_owned(), Self::String), ("after-ms".to_owned(), millis())]);
        *self
            == Self::Variant(Cases::from([
                ("retry".to_owned(), Some(Self::String)),
                ("retry-after".to_owned(), Some(Self::Record(delayed_retry))),
                ("fatal".to_owned(), Some(Self::String)),
                ("snooze".to_owned(), Some(millis())),
            ]))
    }
}

/// Converts wasmtime's types, and adds up their size. The validator limits how deeply they nest.
struct Reader {
    size: usize,
}

impl Reader {
    fn read(&mut self, ty: &component::Type) -> Result<Type, Uncallable> {
        use component::Type as Wit;

        self.count(PART_SIZE)?;
        let integer = |is_signed, bits| Type::Integer(Integer { is_signed, bits });
        Ok(match ty {
            Wit::Bool => Type::Bool,
            Wit::U8 => integer(false, 8),
            Wit::U16 => integer(false, 16),
            Wit::U32 => integer(false, 32),
            Wit::U64 => integer(false, 64),
            Wit::S8 => integer(true, 8),
            Wit::S16 => integer(true, 16),
            Wit::S32 => integer(true, 32),
            Wit::S64 => integer(true, 64),
            Wit::Float32 => Type::Float32,
            Wit::Float64 => Type::Float64,
            Wit::Char => Type::Char,
            Wit::String => Type::String,
            Wit::List(list) if list.ty() == Wit::U8 => Type::Bytes,
            Wit::List(list) => Type::List(Box::new(self.read(&list.ty())?)),
            Wit::Tuple(tuple) => Type::Tuple(tuple.types().map(|ty| self.read(&ty)).collect::<Result<_, _>>()?),
            Wit::Record(record) => Type::Record(self.fields(record.fields().map(|field| (field.name, field.ty)))?),
            Wit::Flags(flags) => Type::Flags(self.cases(flags.names().map(|name| (name, None)))?),
            Wit::Enum(cases) => Type::Enum(self.cases(cases.names().map(|name| (name, None)))?),
            Wit::Variant(variant) => Type::Variant(self.cases(variant.cases().map(|case| (case.name, case.ty)))?),
            Wit::Result(result) => Type::Result(self.cases([("ok", result.ok()), ("err", result.err())])?),
            Wit::Option(option) => Type::Option(Box::new(self.read(&option.ty())?)),
            Wit::Own(_) | Wit::Borrow(_) => return Err(Uncallable::Resource),
            Wit::Stream(_) | Wit::Future(_) | Wit::ErrorContext => return Err(Uncallable::Stream),
            Wit::Map(_) | Wit::FixedLengthList(_) => return Err(Uncallable::NewerType),
        })
    }

    fn optional(&mut self, ty: Option<component::Type>) -> Result<Option<Type>, Uncallable> {
        ty.map(|ty| self.read(&ty)).transpose()
    }

    fn fields<'a>(&mut self, declared: impl Iterator<Item = (&'a str, component::Type)>) -> Result<Fields, Uncallable> {
        let mut fields = Fields::new();
        for (name, ty) in declared {
            self.count(name.len())?;
            fields.insert(name.to_owned(), self.read(&ty)?);
        }
        Ok(fields)
    }

    fn cases<'a>(
        &mut self,
        declared: impl IntoIterator<Item = (&'a str, Option<component::Type>)>,
    ) -> Result<Cases, Uncallable> {
        let mut cases = Cases::new();
        for (name, payload) in declared {
            self.count(PART_SIZE + name.len())?;
            cases.insert(name.to_owned(), self.optional(payload)?);
        }
        Ok(cases)
    }

    fn count(&mut self, bytes: usize) -> Result<(), Uncallable> {
        self.size += bytes;
        if self.size > MAX_SIZE { Err(Uncallable::TooLarge) } else { Ok(()) }
    }
}
