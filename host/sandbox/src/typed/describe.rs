//! Describes a component's functions for people: each one's signature in WIT, and an example of its payload.

use wasmtime::component::types::{ComponentFunc, ComponentItem};
use wasmtime::component::{self, Component, Val};

use super::exports::with_exports;
use super::json::to_json;
use super::signature::{Cases, Signature, Type, Uncallable};
use crate::grants::secrets::Secrets;

/// A function that a plugin exports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Function {
    /// The value of `export` that selects it, such as `acme:images/convert@1.0.0#resize`.
    pub name: String,
    /// Its type in WIT, such as `func(path: string) -> result<thumbnail, string>`.
    pub signature: String,
    /// The definitions of the named types in the signature, such as `enum format { png, jpeg }`.
    pub types: Vec<String>,
    /// An example payload, or the reason why the function can't be called.
    pub example: Result<String, Uncallable>,
}

/// Describing stops after this many bytes. A few nested types can otherwise print gigabytes.
const MAX_TEXT: usize = 4 << 20;

/// Describes the functions of `component`, except those of the interfaces for which `is_hidden` is true.
pub(crate) fn functions(component: &Component, is_hidden: fn(&str) -> bool) -> Vec<Function> {
    let names = type_names(component);
    with_exports(component, |functions| {
        let mut described = Vec::new();
        let mut written = 0;
        for function in functions.iter().filter(|function| !function.interface.is_some_and(is_hidden)) {
            let mut printer =
                Printer { names: &names, interface: function.interface, definitions: Vec::new(), written };
            let signature = printer.function(&function.ty);
            let example = Signature::of(&function.ty).map(example_payload);
            written = printer.written + example.as_ref().map_or(0, String::len);
            described.push(Function { name: function.full_name(), signature, types: printer.definitions, example });
            if written > MAX_TEXT {
                break;
            }
        }
        described
    })
}

/// A name that a component gives to a type.
struct TypeName {
    interface: Option<String>,
    name: String,
    ty: component::Type,
}

/// Returns the names of types in the component's world, and in the interfaces that it exports and imports.
fn type_names(component: &Component) -> Vec<TypeName> {
    let engine = component.engine();
    let component_type = component.component_type();
    let mut names = Vec::new();
    let mut add = |interface: Option<&str>, name: &str, item: ComponentItem| {
        let types = match item {
            ComponentItem::Type(ty) => vec![ty],
            ComponentItem::Resource(ty) => vec![component::Type::Own(ty)],
            _ => Vec::new(),
        };
        for ty in types {
            names.push(TypeName { interface: interface.map(str::to_owned), name: name.to_owned(), ty });
        }
    };
    for (outer, item) in component_type.exports(engine).chain(component_type.imports(engine)) {
        match item.ty {
            ComponentItem::ComponentInstance(interface) => {
                interface.exports(engine).for_each(|(name, item)| add(Some(outer), name, item.ty));
            }
            item => add(None, outer, item),
        }
    }
    names
}

/// Writes one function's types in WIT, and collects the definitions of those that have names.
struct Printer<'a> {
    names: &'a [TypeName],
    interface: Option<&'a str>,
    definitions: Vec<String>,
    /// The bytes of text written so far. A nested type's text is counted again at each level.
    written: usize,
}

impl<'a> Printer<'a> {
    fn function(&mut self, function: &ComponentFunc) -> String {
        let prefix = if function.async_() { "async " } else { "" };
        let parameters = joined(function.params().map(|(name, ty)| format!("{name}: {}", self.ty(&ty))));
        let result = function.results().next().map_or(String::new(), |ty| format!(" -> {}", self.ty(&ty)));
        format!("{prefix}func({parameters}){result}")
    }

    fn ty(&mut self, ty: &component::Type) -> String {
        if self.written > MAX_TEXT {
            return "…".to_owned();
        }
        let text = self.text(ty);
        self.written += text.len();
        text
    }

    fn text(&mut self, ty: &component::Type) -> String {
        use component::Type as Wit;

        match ty {
            Wit::Float32 => "f32".to_owned(),
            Wit::Float64 => "f64".to_owned(),
            Wit::List(list) => self.generic("list", [list.ty()]),
            Wit::Option(option) => self.generic("option", [option.ty()]),
            Wit::Tuple(tuple) => self.generic("tuple", tuple.types()),
            Wit::Stream(stream) => self.generic("stream", stream.ty()),
            Wit::Future(future) => self.generic("future", future.ty()),
            Wit::Result(result) => match (result.ok(), result.err()) {
                (None, Some(error)) => format!("result<_, {}>", self.ty(&error)),
                (ok, error) => self.generic("result", ok.into_iter().chain(error)),
            },
            Wit::Own(_) => self.name_of(ty).unwrap_or("resource").to_owned(),
            Wit::Borrow(resource) => self.generic("borrow", [Wit::Own(*resource)]),
            Wit::Enum(cases) => self.define(ty, "enum", &joined(cases.names().map(str::to_owned))),
            Wit::Flags(flags) => self.define(ty, "flags", &joined(flags.names().map(str::to_owned))),
            Wit::Record(record) => {
                let fields = joined(record.fields().map(|field| format!("{}: {}", field.name, self.ty(&field.ty))));
                self.define(ty, "record", &fields)
            }
            Wit::Variant(variant) => {
                let cases = joined(variant.cases().map(|case| match case.ty {
                    Some(payload) => format!("{}({})", case.name, self.ty(&payload)),
                    None => case.name.to_owned(),
                }));
                self.define(ty, "variant", &cases)
            }
            // wasmtime names the remaining primitive types as WIT does.
            primitive => format!("{primitive:?}").to_lowercase(),
        }
    }

    fn generic(&mut self, name: &str, arguments: impl IntoIterator<Item = component::Type>) -> String {
        let arguments = joined(arguments.into_iter().map(|ty| self.ty(&ty)));
        if arguments.is_empty() { name.to_owned() } else { format!("{name}<{arguments}>") }
    }

    /// Records the definition of `ty`, and returns its name. Returns the definition itself if it has no name.
    fn define(&mut self, ty: &component::Type, keyword: &str, body: &str) -> String {
        let Some(name) = self.name_of(ty) else { return format!("{keyword} {{ {body} }}") };
        let definition = format!("{keyword} {name} {{ {body} }}");
        self.written += definition.len();
        if !self.definitions.contains(&definition) {
            self.definitions.push(definition);
        }
        name.to_owned()
    }

    /// Returns the name of a type with this shape, preferring the function's own interface.
    fn name_of(&self, ty: &component::Type) -> Option<&'a str> {
        let matching = self.names.iter().filter(|named| named.ty == *ty);
        matching.min_by_key(|named| named.interface.as_deref() != self.interface).map(|named| named.name.as_str())
    }
}

fn joined(items: impl Iterator<Item = String>) -> String {
    items.collect::<Vec<_>>().join(", ")
}

fn example_payload(signature: Signature) -> String {
    let parameters = Type::Record(signature.parameters);
    to_json(&example(&parameters), &parameters, &Secrets::default(), usize::MAX).unwrap_or_default()
}

/// Returns a value that shows as much of the type as one value can.
fn example(ty: &Type) -> Val {
    let first = |cases: &Cases| cases.keys().next().cloned().unwrap_or_default();
    let first_payload = |cases: &Cases| cases.values().next()?.as_ref().map(|ty| Box::new(example(ty)));
    match ty {
        Type::Bool => Val::Bool(true),
        Type::Integer(_) => Val::U8(1),
        Type::Float32 | Type::Float64 => Val::Float64(1.5),
        Type::Char => Val::Char('a'),
        Type::String => Val::String("text".to_owned()),
        Type::Bytes => Val::List(b"base64".map(Val::U8).into()),
        Type::List(item) => Val::List(vec![example(item)]),
        Type::Tuple(types) => Val::Tuple(types.iter().map(example).collect()),
        Type::Record(fields) => Val::Record(fields.iter().map(|(name, ty)| (name.clone(), example(ty))).collect()),
        Type::Flags(names) => Val::Flags(vec![first(names)]),
        Type::Enum(cases) => Val::Enum(first(cases)),
        Type::Variant(cases) => Val::Variant(first(cases), first_payload(cases)),
        Type::Result(cases) => Val::Result(Ok(first_payload(cases))),
        Type::Option(inner) => Val::Option(Some(Box::new(example(inner)))),
    }
}
