//! Calls every import with extreme arguments, with and without a loop.
//!
//! `JOBQ_TEST_CALLS=0..30` selects the seeds. These tests also fail if a linked import is missing from `bounds.txt`,
//! because the guest then doesn't load.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::TcpListener;

use fastrand::Rng;
use serde_json::json;
use wit_parser::{Handle, Type, TypeDefKind, TypeId};

use super::arena::Arena;
use super::imports::{self, Import, World};
use super::{guest, seeds};

const NUMBERS: [i64; 12] =
    [0, 1, 2, 4096, 0xffff, 0x10_0000, 0x80_0000, 0x7fff_ffff, 0x8000_0000, i64::MAX, i64::MIN, -1];

/// Preview 1 arguments are untyped integers, so most are drawn from these values, which are plausible as a descriptor,
/// flags, an address or a length.
const PLAUSIBLE: [i64; 9] = [0, 0, 1, 1, 4, 8, 256, 256, 0x10_0000];

/// Strings that the guests have in memory, 32 bytes apart.
const WORDS: [&str; 9] = ["file", "fifo", ".", "../jobq.db", "/", "unserved", "{}", "localhost", "GET"];
const WORDS_ADDRESS: usize = 0x800;

/// The guest memory that the daemon keeps for reuse: up to two memories of 4 MiB for each of the arena's eight slots.
/// These guests write enough to fill them.
const GUEST_POOL_MIB: usize = 64;

/// The functions that create the resources of WASI 0.2, and those of 0.3.
const RESOURCES: [&str; 2] = [include_str!("resources.wat"), include_str!("async_resources.wat")];

#[gate_test]
fn preview1_survives_extreme_arguments() {
    let main = "(call $fd_read [0] (call $buffer [4]) [0]) (local.set $a [*0x100000])
                (call $open ['file']) (call $buffer [0x80000])";
    run(&imports::preview1(), "", |cases| guest::program(cases, &format!("{main} {}", dispatch())));
}

#[gate_test]
fn components_survive_extreme_arguments() {
    run_component(World::Wasi2, RESOURCES[0], guest::handler);
}

#[gate_test]
fn components_for_wasi_0_3_survive_extreme_arguments() {
    run_component(World::Wasi3, RESOURCES[1], guest::async_handler);
}

/// `resources` has the functions that create the resources of `world`.
fn run_component(world: World, resources: &str, build: fn(&str, &str) -> Vec<u8>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            _ = stream.read(&mut [0; 1024]);
            _ = stream.write_all(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 2\r\n\r\nok");
        }
    });
    let resources = resources.replace("SERVER", &address.to_string());
    let grants = format!("http = ['http://{address}']\ntcp = ['localhost:{}']", address.port());
    let main = format!("(local.set $a (i32.load [payload])) {}", dispatch());
    run(&imports::components(world), &grants, |cases| build(&format!("{resources} {cases}"), &main));
}

/// Calls the case that the [`payload`] in `$a` selects.
fn dispatch() -> &'static str {
    "(call_indirect (i32.add
        (i32.and (i32.shr_u [a] [8]) [31])
        (i32.mul (i32.and (i32.shr_u [a] [16]) [31]) [26])))"
}

/// Encodes the number of a case as two digits of base 26.
fn payload(case: usize) -> String {
    [case % 26, case / 26].map(|digit| char::from(b'@' + u8::try_from(digit).unwrap())).into_iter().collect()
}

fn run(imports: &[Import], grants: &str, build: impl Fn(&str) -> Vec<u8>) {
    let arena = Arena::start(grants);
    let mut tally = BTreeMap::<String, usize>::new();
    for seed in seeds("JOBQ_TEST_CALLS", 0..1) {
        arena.install(&build(&cases(imports, &mut Rng::with_seed(seed))));
        arena.enqueue((0..2 * imports.len()).map(|case| ("hostile".to_owned(), json!(payload(case)))), "100ms");
        for (case, outcome) in arena.outcomes().iter().enumerate() {
            assert!(!outcome.starts_with("lost"), "seed {seed}, {}: {outcome}", imports[case / 2].id);
            *tally.entry(outcome.split(':').next().unwrap().to_owned()).or_default() += 1;
        }
    }
    println!("{} imports: {tally:?}", imports.len());
    let trapped = tally.remove("trapped").unwrap_or(0);
    assert!(trapped < tally.values().sum(), "most calls should get past argument validation");
    arena.await_baseline_plus(GUEST_POOL_MIB);
}

/// Returns a table with two functions for each import: one makes the call eight times, and the other loops forever.
fn cases(imports: &[Import], rng: &mut Rng) -> String {
    let mut text: String =
        WORDS.iter().enumerate().map(|(n, word)| format!("(data [{}] {word:?})", WORDS_ADDRESS + 32 * n)).collect();
    for case in 0..2 * imports.len() {
        let (setup, call) = call(&imports[case / 2], rng);
        let body = if case % 2 == 0 { call.repeat(8) } else { format!("(loop {call} (br 0))") };
        text += &format!("(func $case{case} (local {}) {setup} {body})\n", "i32 ".repeat(17));
    }
    let names: String = (0..2 * imports.len()).map(|case| format!(" $case{case}")).collect();
    format!("{text} (table funcref (elem {names}))")
}

#[derive(Clone)]
enum Argument {
    Number(i64),
    /// A new resource for each call.
    Owned(String),
    /// One resource for all calls.
    Borrowed(String),
}

/// Returns the code that prepares a call, and the call.
fn call(import: &Import, rng: &mut Rng) -> (String, String) {
    let mut arguments: Vec<Argument> = match &import.function {
        Some(function) => function.params.iter().flat_map(|param| value(param.ty, rng)).collect(),
        None => untyped(import, rng),
    };
    arguments.resize(import.params.len(), Argument::Number(0));
    if !arguments.is_empty() && rng.u8(..8) == 0 {
        arguments[rng.usize(..import.params.len())] = extreme(rng);
    }
    let mut setup = String::new();
    let mut operands = String::new();
    for (index, (argument, ty)) in arguments.iter().zip(&import.params).enumerate() {
        operands += &match argument {
            Argument::Number(number) if *ty == "i64" => format!("[{number}L]"),
            Argument::Number(number) => format!("[{}]", *number as i32),
            Argument::Owned(resource) => resource.clone(),
            Argument::Borrowed(resource) => {
                setup += &format!("(local.set {index} {resource})");
                format!("(local.get {index})")
            }
        };
    }
    (setup, format!("(call {} {operands}) {}", import.id, "drop ".repeat(import.results.len())))
}

fn extreme(rng: &mut Rng) -> Argument {
    Argument::Number(rng.choice(NUMBERS).unwrap())
}

fn untyped(import: &Import, rng: &mut Rng) -> Vec<Argument> {
    let argument = |(index, ty): (usize, &&str)| match index {
        0 if import.id.starts_with("$path_") => Argument::Number(3),
        0 if import.id.starts_with("$fd_") => Argument::Number(rng.i64(0..9).min(5)),
        _ if *ty == "i64" || rng.u8(..6) == 0 => extreme(rng),
        _ => Argument::Number(rng.choice(PLAUSIBLE).unwrap()),
    };
    import.params.iter().enumerate().map(argument).collect()
}

/// Returns a valid value of `ty`, flattened as in the canonical ABI.
fn value(ty: Type, rng: &mut Rng) -> Vec<Argument> {
    let id = match ty {
        Type::Id(id) => id,
        Type::String => return bytes(rng),
        _ => return vec![extreme(rng)],
    };
    match &imports::resolve().types[id].kind {
        TypeDefKind::Type(ty) => value(*ty, rng),
        TypeDefKind::Handle(Handle::Own(id)) => vec![Argument::Owned(resource(*id, rng))],
        TypeDefKind::Handle(Handle::Borrow(id)) => vec![Argument::Borrowed(resource(*id, rng))],
        TypeDefKind::Stream(_) => vec![Argument::Owned("(call $new.stream)".to_owned())],
        TypeDefKind::Future(Some(Type::Id(id))) => vec![Argument::Owned(future(*id))],
        TypeDefKind::List(Type::U8) => bytes(rng),
        TypeDefKind::List(_) => [0x90_0000, rng.choice([0, 1, 0x1_0000]).unwrap()].map(Argument::Number).to_vec(),
        TypeDefKind::Record(record) => record.fields.iter().flat_map(|field| value(field.ty, rng)).collect(),
        TypeDefKind::Tuple(tuple) => tuple.types.iter().flat_map(|ty| value(*ty, rng)).collect(),
        TypeDefKind::Flags(flags) => vec![Argument::Number(rng.i64(0..1 << flags.flags.len()))],
        TypeDefKind::Enum(cases) => variant(cases.cases.iter().map(|_| None), rng),
        TypeDefKind::Variant(cases) => variant(cases.cases.iter().map(|case| case.ty), rng),
        TypeDefKind::Option(ty) => variant([None, Some(*ty)], rng),
        TypeDefKind::Result(result) => variant([result.ok, result.err], rng),
        other => panic!("no generator for {other:?}"),
    }
}

fn variant(cases: impl IntoIterator<Item = Option<Type>>, rng: &mut Rng) -> Vec<Argument> {
    let mut cases: Vec<_> = cases.into_iter().map(|ty| ty.map_or(Vec::new(), |ty| value(ty, rng))).collect();
    let width = cases.iter().map(Vec::len).max().unwrap();
    let chosen = rng.usize(..cases.len());
    cases[chosen].resize(width, Argument::Number(0));
    [&[Argument::Number(chosen as i64)][..], &cases[chosen]].concat()
}

fn bytes(rng: &mut Rng) -> Vec<Argument> {
    let word = rng.usize(..2 * WORDS.len());
    let (address, len) = match WORDS.get(word) {
        Some(text) => (WORDS_ADDRESS + 32 * word, text.len()),
        None => (0x10_0000, rng.choice([0, 255, 4096, 0xffff, 0x80_0000]).unwrap()),
    };
    vec![Argument::Number(address as i64), Argument::Number(len as i64)]
}

/// Returns code that creates a future of the type `result`, which has trailers or nothing as its ok value.
fn future(result: TypeId) -> String {
    match &imports::resolve().types[result].kind {
        TypeDefKind::Result(result) if result.ok.is_some() => "(call $new.trailers)".to_owned(),
        _ => "(call $new.result)".to_owned(),
    }
}

/// Returns code that creates a resource, or a forged handle if a guest can't obtain one.
fn resource(id: TypeId, rng: &mut Rng) -> String {
    let definition = &imports::resolve().types[id];
    if let TypeDefKind::Type(Type::Id(original)) = definition.kind {
        return resource(original, rng);
    }
    match format!("$new.{} ", definition.name.as_ref().unwrap()) {
        name if name == "$new.descriptor " && rng.bool() => "(call $dir)".to_owned(),
        name if RESOURCES.iter().any(|resources| resources.contains(&name)) => format!("(call {name})"),
        _ => "[1]".to_owned(),
    }
}
