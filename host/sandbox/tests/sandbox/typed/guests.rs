//! Builds components from WIT and the text of a core module.

use jobq_sandbox::{GuestOutcome, Metering, Plugin};
use wit_component::{StringEncoding, embed_component_metadata};
use wit_parser::Resolve;

use crate::support::{Run, load};

/// A memory, and an allocator that never frees. The first 1,024 bytes are left to the test.
const ALLOCATOR: &str = r#"
    (memory (export "memory") 1)
    (global $free (mut i32) (i32.const 1024))
    (func $allocate (export "cabi_realloc") (param i32 i32 i32) (param $size i32) (result i32)
        (global.get $free)
        (global.set $free (i32.and (i32.add (i32.add (global.get $free) (local.get $size)) (i32.const 7)) (i32.const -8)))
        (loop $grow
            (if (i32.gt_u (global.get $free) (i32.shl (memory.size) (i32.const 16))) (then
                (if (i32.eq (memory.grow (i32.const 1)) (i32.const -1)) (then unreachable))
                (br $grow)))))"#;

/// Returns a core module with `fields` and an allocator, for the only world in `wit`. That can use `jobq:handler`.
pub(super) fn guest(wit: &str, fields: &str) -> Vec<u8> {
    let mut resolve = Resolve::new();
    resolve.push_str("handler.wit", include_str!("../../../wit/handler.wit")).unwrap();
    let wit = format!("package acme:tested@1.2.3; {wit}");
    let package = resolve.push_str("tested.wit", &wit).unwrap_or_else(|error| panic!("{wit}\n{error:?}"));
    let world = resolve.select_world(&[package], None).unwrap();
    let mut module = wat::parse_str(format!("(module {fields} {ALLOCATOR})")).unwrap();
    embed_component_metadata(&mut module, &resolve, world, StringEncoding::UTF8).unwrap();
    module
}

pub(super) fn plugin(wit: &str, fields: &str) -> Plugin {
    load(&guest(wit, fields), Metering::Time).unwrap_or_else(|error| panic!("{wit}\n{error}"))
}

/// A function that returns its parameter `value`, of any type.
pub(super) struct Echo(Plugin);

/// Seventeen optional parameters are too many for registers, so the arguments are passed in memory.
fn padding() -> String {
    (0..17).map(|number| format!(", p{number}: option<u8>")).collect()
}

impl Echo {
    /// The function returns a tuple of its parameter and a `none`. That is laid out like its arguments, so it can just
    /// return their address.
    pub(super) fn of(definitions: &str, ty: &str) -> Self {
        let function = format!("func(value: {ty}{}) -> tuple<{ty}, option<u8>>", padding());
        let body = r#"(func (export "echo") (param i32) (result i32) (local.get 0))"#;
        Self(plugin(&format!("world w {{ {definitions} export echo: {function}; }}"), body))
    }

    /// Returns a function that returns the value itself, which must take more than one register.
    pub(super) fn returning(definitions: &str, ty: &str) -> Self {
        let body = r#"(func (export "echo") (param i32) (result i32) (local.get 0))"#;
        Self(plugin(&format!("world w {{ {definitions} export echo: func(value: {ty}{}) -> {ty}; }}", padding()), body))
    }

    pub(super) fn run(&self, value: &str) -> Run {
        Run::of(self.0.clone(), &format!(r#"{{"value": {value}}}"#))
    }

    /// Returns the JSON that `value` comes back as, or the fatal error.
    pub(super) async fn call(&self, value: &str) -> Result<String, String> {
        match self.run(value).alone().await.outcome {
            GuestOutcome::Completed(result) => Ok(result[1..].strip_suffix(",null]").unwrap().to_owned()),
            GuestOutcome::Fatal(error) => Err(error),
            other => panic!("{value}: {other:?}"),
        }
    }
}
