//! Maps a guest's stack frames to source files and lines, using the DWARF debug information in its file.
//!
//! wasmtime can look up lines too, but it reads all debug information again for each frame, on a thread that runs other
//! guests. This module scans only the line tables, once per trap, so the cost is linear in their size. Following the
//! references in `.debug_info`, as addr2line does, would let a hostile file have the same table parsed and stored a
//! million times.

use std::collections::BTreeMap;
use std::path::Path;

use gimli::{ColumnType, DebugLineOffset, Dwarf, EndianSlice, LineProgramHeader, LineRow, LittleEndian, SectionId};
use parking_lot::Mutex;
use wasmparser::{Name, NameSectionReader, Parser, Payload, TypeRef};

/// The line tables, and the strings that they can refer to.
const SECTIONS: [&str; 3] = [".debug_line", ".debug_line_str", ".debug_str"];

/// Debug information is ignored if the [`SECTIONS`] together have more bytes than this.
const MAX_BYTES: usize = 32 << 20;

/// Debug information is ignored if `.debug_line` alone has more bytes than this.
const MAX_LINES: usize = 2 << 20;

/// The maximum length of a file or directory name, in bytes.
const MAX_NAME: usize = 4 << 10;

type Bytes<'a> = EndianSlice<'a, LittleEndian>;

/// The line tables of a plugin. A component can contain several core modules, and only the first one with line tables
/// is used.
pub(crate) struct DebugInfo {
    /// The name of the module, as frames refer to it.
    module: Option<String>,
    /// The DWARF address of each function, by index. Imports have none.
    functions: Vec<Option<usize>>,
    sections: BTreeMap<String, Vec<u8>>,
    /// Held during a lookup, to limit the memory in use when many guests trap at once.
    one_at_a_time: Mutex<()>,
}

/// The position of a stack frame in the guest's code. The offset is relative to the start of the function, because
/// [`instrument`](crate::instrument) moves functions within the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Address {
    pub(crate) module: Option<String>,
    pub(crate) function: u32,
    pub(crate) offset: Option<usize>,
}

/// What has been read of a module so far, while its component is being parsed.
#[derive(Default)]
struct Module {
    name: Option<String>,
    /// The offset of the module's code section, which DWARF addresses are relative to.
    code: usize,
    functions: Vec<Option<usize>>,
    sections: BTreeMap<String, Vec<u8>>,
}

impl DebugInfo {
    /// Reads the debug information of a component. Returns `None` if there is none, or if it exceeds the size limits.
    pub(crate) fn of(component: &[u8]) -> Option<Self> {
        let mut open: Vec<Module> = Vec::new();
        for payload in Parser::new(0).parse_all(component) {
            match payload.ok()? {
                Payload::Version { .. } => open.push(Module::default()),
                Payload::CodeSectionStart { range, .. } => open.last_mut()?.code = range.start,
                Payload::ImportSection(imports) => {
                    let functions = imports
                        .into_imports()
                        .map_while(Result::ok)
                        .filter(|import| matches!(import.ty, TypeRef::Func(_)));
                    open.last_mut()?.functions.extend(functions.map(|_| None));
                }
                Payload::CodeSectionEntry(body) => {
                    let module = open.last_mut()?;
                    module.functions.push(Some(body.range().start - module.code));
                }
                Payload::CustomSection(section) if SECTIONS.contains(&section.name()) => {
                    open.last_mut()?.sections.insert(section.name().to_owned(), section.data().to_vec());
                }
                Payload::CustomSection(section) if section.name() == "name" => {
                    let mut names = NameSectionReader::new(wasmparser::BinaryReader::new(section.data(), 0));
                    open.last_mut()?.name = names.find_map(|name| match name {
                        Ok(Name::Module { name, .. }) => Some(name.to_owned()),
                        _ => None,
                    });
                }
                Payload::End(_) => {
                    let module = open.pop()?;
                    if module.sections.contains_key(".debug_line") {
                        return module.within_limits();
                    }
                }
                _ => {}
            }
        }
        None
    }

    /// Returns the source location of each address, such as `src/lib.rs:12:5`, where it is known.
    ///
    /// Lookups run one at a time. If `is_wanted` returns false once this lookup has its turn, the result is empty.
    pub(crate) fn locations(&self, addresses: &[Address], is_wanted: impl Fn() -> bool) -> Vec<Option<String>> {
        let _alone = self.one_at_a_time.lock();
        if !is_wanted() {
            return Vec::new();
        }
        let in_code = |address: &Address| {
            if address.module != self.module {
                return None;
            }
            let start = (*self.functions.get(address.function as usize)?)?;
            Some((start + address.offset?) as u64)
        };
        let mut found = addresses.iter().filter_map(in_code).map(|address| (address, None)).collect();
        // A malformed line table ends the scan, but the locations found before it are still useful.
        _ = self.scan(&mut found);

        let location_of = |address: &Address| {
            let location = found.get(&in_code(address)?)?.clone();
            location.filter(|location| !location.is_empty())
        };
        addresses.iter().map(location_of).collect()
    }

    /// Reads all line tables, and fills in the source location of each DWARF address in `found`. An address gets an
    /// empty string if its row in the table has no usable file name or line number.
    fn scan(&self, found: &mut BTreeMap<u64, Option<String>>) -> gimli::Result<()> {
        let section = |id: SectionId| Bytes::new(self.sections.get(id.name()).map_or(&[], Vec::as_slice), LittleEndian);
        let dwarf = Dwarf::load(|id| gimli::Result::Ok(section(id)))?;
        let mut offset = 0;
        while offset < section(SectionId::DebugLine).len() {
            let program = dwarf.debug_line.program(DebugLineOffset(offset), 4, None, None)?;
            offset += usize::from(program.header().format().initial_length_size()) + program.header().unit_length();
            let mut rows = program.rows();
            let mut previous = None::<LineRow>;
            while let Some((header, row)) = rows.next_row()? {
                if let Some(start) = previous
                    && start.address() < row.address()
                {
                    for (_, location) in found.range_mut(start.address()..row.address()) {
                        location.get_or_insert_with(|| describe(&dwarf, header, &start).unwrap_or_default());
                    }
                }
                previous = if row.end_sequence() { None } else { Some(*row) };
            }
        }
        Ok(())
    }
}

impl Module {
    fn within_limits(self) -> Option<DebugInfo> {
        let bytes: usize = self.sections.values().map(Vec::len).sum();
        let lines = self.sections.get(".debug_line").map_or(0, Vec::len);
        if bytes > MAX_BYTES || lines > MAX_LINES {
            return None;
        }
        let Self { name, functions, sections, .. } = self;
        Some(DebugInfo { module: name, functions, sections, one_at_a_time: Mutex::new(()) })
    }
}

fn describe<'a>(dwarf: &Dwarf<Bytes<'a>>, header: &LineProgramHeader<Bytes<'a>>, row: &LineRow) -> Option<String> {
    let text = |value| {
        dwarf.attr_line_string(value).ok().filter(|text| text.len() <= MAX_NAME).map(|text| text.to_string_lossy())
    };
    let file = row.file(header)?;
    let line = row.line()?;
    let directory = file.directory(header).and_then(text).unwrap_or_default();
    let path = Path::new(&*directory).join(&*text(file.path_name())?);
    Some(match row.column() {
        ColumnType::Column(column) => format!("{}:{line}:{column}", path.display()),
        ColumnType::LeftEdge => format!("{}:{line}", path.display()),
    })
}
