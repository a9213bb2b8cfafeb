//! Finds a stack frame of a stripped module in the plugin's file, so that a tool can map it to a source line.
//!
//! wasmtime's offsets refer to the instrumented code, and the daemon keeps neither that nor the file. Each function of
//! a stripped module therefore gets a generated name, which records its offset in the file and where code was inserted
//! into it. Names are stored with the compiled code.

use std::fmt::Write as _;

use wasm_encoder::{NameMap, NameSection};
use wasmparser::{KnownCustom, Name, Payload, TypeRef};

/// The prefix of the generated name of a function whose module had no names.
pub(crate) const UNNAMED: &str = "<wasm function ";

/// The encoding of `loop end`, which instrumenting inserts. It does nothing but make wasmtime check the epoch.
pub(super) const EMPTY_LOOP: [u8; 3] = [0x03, 0x40, 0x0b];

/// The kind of the plugin's file, which determines what offsets are relative to.
#[derive(Clone, Copy)]
pub(super) enum Origin {
    Component,
    /// A core module, which has since been wrapped in a component.
    Module,
}

/// Collects the generated names of one core module while it is parsed.
#[derive(Default)]
pub(super) struct GeneratedNames {
    /// The offset in the component at which the plugin's file starts.
    base: usize,
    next_index: u32,
    names: NameMap,
    has_own_names: bool,
}

impl GeneratedNames {
    /// Creates a collector for the module at offset `start` in its component.
    pub(super) fn new(start: usize, origin: Origin) -> Self {
        let base = match origin {
            Origin::Component => 0,
            Origin::Module => start,
        };
        Self { base, ..Self::default() }
    }

    pub(super) fn read(&mut self, payload: &Payload<'_>) {
        match payload {
            Payload::ImportSection(section) => {
                let imports = section.clone().into_imports().map_while(Result::ok);
                self.next_index += imports.filter(|import| matches!(import.ty, TypeRef::Func(_))).count() as u32;
            }
            Payload::CustomSection(section) => {
                if let KnownCustom::Name(names) = section.as_known() {
                    self.has_own_names |= names.map_while(Result::ok).any(|names| matches!(names, Name::Function(_)));
                }
            }
            _ => {}
        }
    }

    /// Names the next function. Its body was at `start` in the component, and has an empty loop at each of
    /// `insertions`.
    pub(super) fn add(&mut self, start: usize, insertions: &[usize]) {
        let mut name = format!("{UNNAMED}{}> {}", self.next_index, start - self.base);
        for insertion in insertions {
            _ = write!(name, " {insertion}");
        }
        self.names.append(self.next_index, &name);
        self.next_index += 1;
    }

    /// Returns the section to append to the module, if it needs one.
    pub(super) fn section(&self) -> Option<NameSection> {
        if self.has_own_names || self.names.is_empty() {
            return None;
        }
        let mut section = NameSection::new();
        section.functions(&self.names);
        Some(section)
    }
}

/// Splits a generated name into the part that is shown, such as `<wasm function 83>`, and the numbers after it.
pub(crate) fn split(name: &str) -> Option<(&str, &str)> {
    let end = UNNAMED.len() + name.strip_prefix(UNNAMED)?.find('>')?;
    Some(name.split_at(end + 1))
}

/// Converts an `offset` in an instrumented function to an offset in the plugin's file, using the function's generated
/// `name`. An inserted loop maps to the instruction after it.
pub(crate) fn in_file(name: &str, offset: usize) -> Option<usize> {
    let mut numbers = split(name)?.1.split_ascii_whitespace().map_while(|number| number.parse::<usize>().ok());
    let start = numbers.next()?;
    let mut inserted = 0_usize;
    for insertion in numbers {
        inserted = inserted.saturating_add(offset.saturating_sub(insertion).min(EMPTY_LOOP.len()));
    }
    start.checked_add(offset.checked_sub(inserted)?)
}
