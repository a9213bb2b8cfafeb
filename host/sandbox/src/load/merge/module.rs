//! Concatenates core modules, and resolves their imports from each other.

use std::collections::{BTreeMap, HashMap};

use wasm_encoder::reencode::{Reencode, utils};
use wasm_encoder::{CodeSection, DataCountSection, DataSection, ElementSection, ExportSection, FunctionSection};
use wasm_encoder::{GlobalSection, ImportSection, Instruction, MemorySection, Module, NameMap, NameSection};
use wasm_encoder::{StartSection, TableSection, TagSection, TypeSection};
use wasmparser::ExternalKind::{self, Func, Global, Memory, Table, Tag};
use wasmparser::{KnownCustom, Name, NameSectionReader, Operator, Parser, Payload, TypeRef};

use super::{Item, PerKind, Result, UNSUPPORTED, Unsupported, next_index};

pub(super) struct Instantiation<'a> {
    /// The position of this instance among the component's module instances.
    pub(super) number: usize,
    pub(super) module: &'a [u8],
    pub(super) imports: Vec<Import<'a>>,
}

#[derive(Clone, Copy)]
pub(super) struct Import<'a> {
    pub(super) ty: TypeRef,
    pub(super) item: Item<'a>,
}

impl Import<'_> {
    pub(super) fn kind(&self) -> ExternalKind {
        match self.ty {
            TypeRef::Func(_) | TypeRef::FuncExact(_) => Func,
            TypeRef::Table(_) => Table,
            TypeRef::Memory(_) => Memory,
            TypeRef::Global(_) => Global,
            TypeRef::Tag(_) => Tag,
        }
    }
}

/// Returns the name under which the merged module exports what module instance `instance` exported as `name`.
pub(super) fn export_name(instance: usize, name: &str) -> String {
    format!("{instance}/{name}")
}

/// Merges consecutive instantiations into one module, and returns that module and its imports.
///
/// The merged module imports everything from the module `""`, under the names `"0"`, `"1"` and so on, in the order of
/// the returned imports. Only the last instantiation in `group` may have a start function.
pub(super) fn merge<'a>(group: &[Instantiation<'a>]) -> Result<(Module, Vec<Import<'a>>)> {
    let first = group.first().map_or(0, |instantiation| instantiation.number);
    let is_external = |import: &Import<'_>| !matches!(import.item, Item::Export { instance, .. } if instance >= first);
    let imports: Vec<_> = group.iter().flat_map(|part| &part.imports).copied().filter(is_external).collect();
    let mut merged = Merged::default();
    // Wasm numbers imported items before defined ones, so reserve the indices of all imports before adding any module.
    for import in &imports {
        merged.counts[import.kind()] += 1;
    }
    for instantiation in group {
        merged.add(instantiation)?;
    }
    Ok((merged.finish(), imports))
}

#[derive(Default)]
struct Merged<'a> {
    types: TypeSection,
    imports: ImportSection,
    functions: FunctionSection,
    tables: TableSection,
    memories: MemorySection,
    tags: TagSection,
    globals: GlobalSection,
    exports: ExportSection,
    start: Option<u32>,
    elements: ElementSection,
    code: CodeSection,
    data: DataSection,
    function_names: BTreeMap<u32, &'a str>,
    type_count: u32,
    import_counts: PerKind<u32>,
    /// The number of indices assigned so far for each kind of item. It includes imports that are yet to be written.
    counts: PerKind<u32>,
    /// The merged index of each export of the modules that have been added so far.
    exported: HashMap<Item<'a>, u32>,
    indices: Indices,
}

impl<'a> Merged<'a> {
    fn add(&mut self, instantiation: &Instantiation<'a>) -> Result<()> {
        self.indices.items = PerKind::default();
        self.indices.first_type = self.type_count;
        self.indices.first_element = self.elements.len();
        self.indices.first_data = self.data.len();

        for &import in &instantiation.imports {
            let index = match self.exported.get(&import.item) {
                Some(&index) => index,
                None => self.import(import)?,
            };
            self.indices.items[import.kind()].push(index);
        }

        for payload in Parser::new(0).parse_all(instantiation.module) {
            self.add_section(instantiation.number, payload?)?;
        }
        Ok(())
    }

    fn import(&mut self, import: Import<'a>) -> Result<u32> {
        self.imports.import("", &self.imports.len().to_string(), self.indices.entity_type(import.ty)?);
        Ok(next_index(&mut self.import_counts[import.kind()]))
    }

    fn add_section(&mut self, instance: usize, payload: Payload<'a>) -> Result<()> {
        match payload {
            Payload::TypeSection(section) => {
                for group in section.clone() {
                    self.type_count += u32::try_from(group?.types().len()).map_err(|_| UNSUPPORTED)?;
                }
                self.indices.parse_type_section(&mut self.types, section)?;
            }
            Payload::FunctionSection(section) => {
                self.define(Func, section.count());
                self.indices.parse_function_section(&mut self.functions, section)?;
            }
            Payload::TableSection(section) => {
                self.define(Table, section.count());
                self.indices.parse_table_section(&mut self.tables, section)?;
            }
            Payload::MemorySection(section) => {
                self.define(Memory, section.count());
                self.indices.parse_memory_section(&mut self.memories, section)?;
            }
            Payload::TagSection(section) => {
                self.define(Tag, section.count());
                self.indices.parse_tag_section(&mut self.tags, section)?;
            }
            Payload::GlobalSection(section) => section.into_iter().try_for_each(|global| self.add_global(global?))?,
            Payload::ExportSection(section) => {
                for export in section {
                    let wasmparser::Export { name, kind, index } = export?;
                    let index = self.indices.get(kind, index)?;
                    self.exports.export(&export_name(instance, name), self.indices.export_kind(kind)?, index);
                    self.exported.insert(Item::Export { instance, name }, index);
                }
            }
            Payload::StartSection { func, .. } => self.start = Some(self.indices.get(Func, func)?),
            Payload::ElementSection(section) => self.indices.parse_element_section(&mut self.elements, section)?,
            Payload::CodeSectionEntry(body) => self.indices.parse_function_body(&mut self.code, body)?,
            Payload::DataSection(section) => self.indices.parse_data_section(&mut self.data, section)?,
            Payload::CustomSection(section) => {
                if let KnownCustom::Name(names) = section.as_known() {
                    self.add_names(names)?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Assigns indices in the merged module to the next `count` items of this `kind` that the module being added
    /// defines.
    fn define(&mut self, kind: ExternalKind, count: u32) {
        let first = self.counts[kind];
        self.counts[kind] += count;
        self.indices.items[kind].extend(first..first + count);
    }

    fn add_global(&mut self, global: wasmparser::Global<'a>) -> Result<()> {
        let mut initializer = global.init_expr.get_operators_reader();
        if let Instruction::I32Const(value) = self.indices.parse_instruction(&mut initializer)?
            && initializer.is_end_then_eof()
            && !global.ty.mutable
        {
            self.indices.constants.insert(self.counts[Global], value);
        }
        self.define(Global, 1);
        self.indices.parse_global(&mut self.globals, global)
    }

    /// Keeps the names of functions, for stack traces.
    fn add_names(&mut self, section: NameSectionReader<'a>) -> Result<()> {
        for subsection in section {
            let Name::Function(names) = subsection? else { continue };
            for naming in names {
                let wasmparser::Naming { index, name } = naming?;
                self.function_names.entry(self.indices.get(Func, index)?).or_insert(name);
            }
        }
        Ok(())
    }

    fn finish(self) -> Module {
        let mut function_names = NameMap::new();
        for (&index, name) in &self.function_names {
            function_names.append(index, name);
        }
        let mut names = NameSection::new();
        names.functions(&function_names);

        let mut module = Module::new();
        module.section(&self.types).section(&self.imports).section(&self.functions);
        module.section(&self.tables).section(&self.memories);
        // Even an empty tag section is invalid if exceptions are disabled.
        if !self.tags.is_empty() {
            module.section(&self.tags);
        }
        module.section(&self.globals).section(&self.exports);
        if let Some(function_index) = self.start {
            module.section(&StartSection { function_index });
        }
        module.section(&self.elements).section(&DataCountSection { count: self.data.len() });
        module.section(&self.code).section(&self.data).section(&names);
        module
    }
}

/// Translates the indices of the module that is being added to indices in the merged module.
#[derive(Default)]
struct Indices {
    items: PerKind<Vec<u32>>,
    first_type: u32,
    first_element: u32,
    first_data: u32,
    /// The values of the immutable globals that are initialised with an `i32` constant, by their index in the merged
    /// module.
    constants: HashMap<u32, i32>,
}

impl Indices {
    fn get(&self, kind: ExternalKind, index: u32) -> Result<u32> {
        self.items[kind].get(index as usize).copied().ok_or(UNSUPPORTED)
    }
}

impl Reencode for Indices {
    type Error = Unsupported;

    /// Replaces reads of constant globals with their values. A library's element segment takes its offset from a
    /// global, and wasmtime fills a table lazily only if the offset is a literal.
    fn instruction<'a>(&mut self, operator: Operator<'a>) -> Result<Instruction<'a>> {
        Ok(match utils::instruction(self, operator)? {
            Instruction::GlobalGet(index) if let Some(&value) = self.constants.get(&index) => {
                Instruction::I32Const(value)
            }
            instruction => instruction,
        })
    }

    fn function_index(&mut self, index: u32) -> Result<u32> {
        self.get(Func, index)
    }

    fn table_index(&mut self, index: u32) -> Result<u32> {
        self.get(Table, index)
    }

    fn memory_index(&mut self, index: u32) -> Result<u32> {
        self.get(Memory, index)
    }

    fn global_index(&mut self, index: u32) -> Result<u32> {
        self.get(Global, index)
    }

    fn tag_index(&mut self, index: u32) -> Result<u32> {
        self.get(Tag, index)
    }

    fn type_index(&mut self, index: u32) -> Result<u32> {
        Ok(self.first_type + index)
    }

    fn element_index(&mut self, index: u32) -> Result<u32> {
        Ok(self.first_element + index)
    }

    fn data_index(&mut self, index: u32) -> Result<u32> {
        Ok(self.first_data + index)
    }
}
