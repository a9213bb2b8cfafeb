//! Reads the metadata of a `.wasm` file without running it: its form, the tools that produced it, and its debug
//! information.

use std::collections::BTreeSet;

use wasmparser::{BinaryReader, Encoding, Payload, ProducersSectionReader};

use super::sections::sections;

/// The maximum number of tools to collect from a file's `producers` sections.
const MAX_TOOLS: usize = 100;

/// The form of a WebAssembly file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// A component.
    Component,
    /// A core module.
    CoreModule,
}

/// A tool that produced the file, from its `producers` sections.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Tool {
    /// `language`, `processed-by` or `sdk`.
    pub role: String,
    /// The tool's name, such as `rustc`.
    pub name: String,
    /// The tool's version, which is often empty.
    pub version: String,
}

/// The metadata of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Metadata {
    /// Whether the file is a component or a core module.
    pub form: Form,
    /// Up to 100 of the tools that produced the file.
    pub tools: BTreeSet<Tool>,
    /// Whether stack frames show function names.
    pub has_names: bool,
    /// Whether stack frames show file and line.
    pub has_lines: bool,
}

impl Metadata {
    /// Reads the metadata up to the first invalid section. Returns `None` if the file isn't WebAssembly at all.
    pub fn of(wasm: &[u8]) -> Option<Self> {
        let mut found = Self { form: Form::CoreModule, tools: BTreeSet::new(), has_names: false, has_lines: false };
        for (position, payload) in sections(wasm).enumerate() {
            match payload {
                Ok(Payload::Version { encoding: Encoding::Component, .. }) if position == 0 => {
                    found.form = Form::Component;
                }
                Ok(Payload::CustomSection(section)) => match section.name() {
                    "producers" => _ = add_tools(section.data(), &mut found.tools),
                    "name" => found.has_names = true,
                    ".debug_line" => found.has_lines = true,
                    _ => {}
                },
                Ok(_) => {}
                Err(_) if position == 0 => return None,
                Err(_) => break,
            }
        }
        Some(found)
    }
}

/// Adds the tools in a `producers` section to `tools`, stopping at the first error.
fn add_tools(section: &[u8], tools: &mut BTreeSet<Tool>) -> wasmparser::Result<()> {
    for field in ProducersSectionReader::new(BinaryReader::new(section, 0))? {
        let field = field?;
        for value in field.values.into_iter().take(MAX_TOOLS - tools.len()) {
            let value = value?;
            let role = field.name.to_owned();
            let name = value.name.to_owned();
            let version = value.version.to_owned();
            tools.insert(Tool { role, name, version });
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_tools_is_limited_across_sections() {
        let module = |first: usize| {
            let tools: String = (first..first + 60).map(|n| format!(r#"(sdk "tool{n}" "1")"#)).collect();
            format!("(core module (@producers {tools}))")
        };
        let wasm = wat::parse_str(format!("(component {} {} {})", module(0), module(60), module(120))).unwrap();
        assert_eq!(Metadata::of(&wasm).unwrap().tools.len(), MAX_TOOLS);
    }
}
