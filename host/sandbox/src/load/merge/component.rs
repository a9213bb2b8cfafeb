//! Rewrites a component so that consecutive module instantiations become one.
//!
//! Instantiations are collected until something needs their exports or could observe their effects, and are then
//! written as one module. The input's core modules, instances and aliases are dropped, and new ones are written as they
//! are needed.

use std::collections::HashMap;

use wasm_encoder::reencode::{Reencode, ReencodeComponent};
use wasm_encoder::{Alias, CanonicalFunctionSection, Component, ComponentAliasSection, ComponentSection};
use wasm_encoder::{ComponentSectionId, InstanceSection, ModuleArg, ModuleSection, RawSection};
use wasmparser::{CanonicalFunction, Chunk, ComponentAlias, ExternalKind, Instance, InstantiationArg, Parser, Payload};

use super::module::{self, Import, Instantiation};
use super::{Item, PerKind, Result, UNSUPPORTED, Unsupported, next_index};

/// The maximum nesting depth of components, which bounds the recursion of [`rewrite`].
const MAX_DEPTH: usize = 8;

/// Rewrites `component` and the components nested in it. `depth` is the number of components around `component`.
pub(super) fn rewrite(component: &[u8], depth: usize) -> Result<Vec<u8>> {
    let mut rewriter = Rewriter { output: Component::new().finish(), ..Rewriter::default() };
    let mut parser = Parser::new(0);
    let mut rest = component;
    while let Chunk::Parsed { payload, consumed } = parser.parse(rest, true)? {
        rest = &rest[consumed..];
        match payload {
            Payload::ModuleSection { unchecked_range, .. } => {
                rewriter.modules.push(rest.split_off(..unchecked_range.len()));
            }
            Payload::ComponentSection { unchecked_range, .. } => {
                if depth >= MAX_DEPTH {
                    return Err(UNSUPPORTED);
                }
                let nested = rest.split_off(..unchecked_range.len()).ok_or(UNSUPPORTED)?;
                let data = &rewrite(nested, depth + 1)?;
                rewriter.write(&RawSection { id: ComponentSectionId::Component.into(), data });
            }
            Payload::End(_) => break,
            payload => rewriter.add(payload)?,
        }
    }
    rewriter.flush()?;
    if rewriter.passes_modules { Err(UNSUPPORTED) } else { Ok(rewriter.output) }
}

/// A core instance of the original component.
enum CoreInstance<'a> {
    /// An instance of a module. Module instances are numbered in order of creation.
    Module(usize),
    /// An instance that only bundles existing items under export names.
    Inline(HashMap<&'a str, Item<'a>>),
}

#[derive(Default)]
struct Rewriter<'a> {
    /// The modules of the original component. A module's entry becomes `None` when the module is instantiated. If the
    /// component instantiates the same module again, merging gives up rather than duplicate the module's code.
    modules: Vec<Option<&'a [u8]>>,
    instances: Vec<CoreInstance<'a>>,
    items: PerKind<Vec<Item<'a>>>,
    /// Whether a core module is exported or passed to another component. Merging renumbers the modules, which would
    /// break such a reference.
    passes_modules: bool,
    /// The instantiations that the next [`flush`](Self::flush) merges into one module.
    unwritten: Vec<Instantiation<'a>>,
    /// For each original module instance that has been written, the index in `output` of the merged instance that
    /// contains it.
    merged_into: Vec<u32>,
    /// Maps an export of an original module instance to its index in `output`, once an alias for that export has been
    /// written to `output`.
    aliases: HashMap<Item<'a>, u32>,
    item_counts: PerKind<u32>,
    module_count: u32,
    output: Vec<u8>,
}

impl<'a> Rewriter<'a> {
    fn add(&mut self, payload: Payload<'a>) -> Result<()> {
        match payload {
            Payload::InstanceSection(instances) => instances.into_iter().try_for_each(|one| self.add_instance(one?)),
            Payload::ComponentAliasSection(aliases) => aliases.into_iter().try_for_each(|one| self.add_alias(one?)),
            Payload::ComponentCanonicalSection(all) => all.into_iter().try_for_each(|one| self.add_canonical(one?)),
            // Drop the component's custom sections. They may refer to the old indices, and wasmtime doesn't need them.
            Payload::Version { .. } | Payload::CustomSection(_) => Ok(()),
            payload => {
                // Instantiating a component or calling its start function can run code. Write the collected modules
                // first, so that this code finds their tables and memories initialised.
                if matches!(payload, Payload::ComponentInstanceSection(_) | Payload::ComponentStartSection { .. }) {
                    self.flush()?;
                }
                let mut section = Component::new();
                self.parse_component_payload(&mut section, payload, &[])?;
                self.output.extend(&section.finish()[Component::HEADER.len()..]);
                Ok(())
            }
        }
    }

    fn add_instance(&mut self, instance: Instance<'a>) -> Result<()> {
        let instance = match instance {
            Instance::Instantiate { module_index, args } => {
                CoreInstance::Module(self.add_instantiation(module_index, &args)?)
            }
            Instance::FromExports(exports) => {
                let items = exports.iter().map(|export| (export.name, self.items[export.kind][export.index as usize]));
                CoreInstance::Inline(items.collect())
            }
        };
        self.instances.push(instance);
        Ok(())
    }

    /// Records an instantiation and returns the number of its instance.
    fn add_instantiation(&mut self, module: u32, arguments: &[InstantiationArg<'a>]) -> Result<usize> {
        let module = self.modules.get_mut(module as usize).and_then(Option::take).ok_or(UNSUPPORTED)?;
        let arguments: HashMap<_, _> = arguments.iter().map(|argument| (argument.name, argument.index)).collect();
        let number = self.merged_into.len() + self.unwritten.len();
        let mut imports = Vec::new();
        let mut has_start = false;
        for payload in Parser::new(0).parse_all(module) {
            match payload? {
                Payload::ImportSection(section) => {
                    for import in section.into_imports() {
                        let wasmparser::Import { module, name, ty } = import?;
                        let instance = arguments.get(module).ok_or(UNSUPPORTED)?;
                        imports.push(Import { ty, item: self.export(*instance, name)? });
                    }
                }
                Payload::StartSection { .. } => has_start = true,
                _ => {}
            }
        }
        self.unwritten.push(Instantiation { number, module, imports });
        // A merged module applies all of its data and element segments before it runs its start function. Write the
        // merged module now, so that the segments of later modules don't take effect before this start function runs.
        if has_start {
            self.flush()?;
        }
        Ok(number)
    }

    fn export(&self, instance: u32, name: &'a str) -> Result<Item<'a>> {
        match &self.instances[instance as usize] {
            &CoreInstance::Module(instance) => Ok(Item::Export { instance, name }),
            CoreInstance::Inline(items) => items.get(name).copied().ok_or(UNSUPPORTED),
        }
    }

    fn add_alias(&mut self, alias: ComponentAlias<'a>) -> Result<()> {
        if let ComponentAlias::CoreInstanceExport { kind, instance_index, name } = alias {
            let item = self.export(instance_index, name)?;
            self.items[kind].push(item);
        } else {
            let alias = self.component_alias(alias)?;
            self.write(ComponentAliasSection::new().alias(alias));
        }
        Ok(())
    }

    fn add_canonical(&mut self, function: CanonicalFunction) -> Result<()> {
        let is_core = !matches!(function, CanonicalFunction::Lift { .. });
        let mut section = CanonicalFunctionSection::new();
        self.parse_component_canonical(&mut section, function)?;
        self.write(&section);
        if is_core {
            let index = next_index(&mut self.item_counts[ExternalKind::Func]);
            self.items[ExternalKind::Func].push(Item::Canonical(index));
        }
        Ok(())
    }

    /// Writes the collected instantiations as one merged module and its instance.
    fn flush(&mut self) -> Result<()> {
        let group = std::mem::take(&mut self.unwritten);
        if group.is_empty() {
            return Ok(());
        }

        let (merged, imports) = module::merge(&group)?;
        let mut arguments = Vec::new();
        for (position, import) in imports.iter().enumerate() {
            let kind = import.kind();
            arguments.push((position.to_string(), self.export_kind(kind)?, self.output_index(kind, import.item)?));
        }

        // Each merged module adds two core instances to the output: first an instance that bundles the module's
        // arguments, and then the instance of the module itself.
        let module = next_index(&mut self.module_count);
        let arguments_index = 2 * module;
        let instance_index = 2 * module + 1;
        let mut instances = InstanceSection::new();
        instances.export_items(arguments).instantiate(module, [("", ModuleArg::Instance(arguments_index))]);
        self.write(&ModuleSection(&merged));
        self.write(&instances);
        self.merged_into.extend(group.iter().map(|_| instance_index));
        Ok(())
    }

    /// Returns the index of an item in the output, after writing whatever is needed to define it.
    fn output_index(&mut self, kind: ExternalKind, item: Item<'a>) -> Result<u32> {
        let (instance, name) = match item {
            Item::Canonical(index) => return Ok(index),
            Item::Export { instance, name } => (instance, &module::export_name(instance, name)),
        };
        if let Some(&index) = self.aliases.get(&item) {
            return Ok(index);
        }
        if instance >= self.merged_into.len() {
            self.flush()?;
        }
        let index = next_index(&mut self.item_counts[kind]);
        let instance = self.merged_into[instance];
        let kind = self.export_kind(kind)?;
        self.write(ComponentAliasSection::new().alias(Alias::CoreInstanceExport { instance, kind, name }));
        self.aliases.insert(item, index);
        Ok(index)
    }

    fn translate(&mut self, kind: ExternalKind, index: u32) -> Result<u32> {
        self.output_index(kind, self.items[kind][index as usize])
    }

    fn write(&mut self, section: &impl ComponentSection) {
        section.append_to_component(&mut self.output);
    }
}

impl Reencode for Rewriter<'_> {
    type Error = Unsupported;

    fn function_index(&mut self, index: u32) -> Result<u32> {
        self.translate(ExternalKind::Func, index)
    }

    fn table_index(&mut self, index: u32) -> Result<u32> {
        self.translate(ExternalKind::Table, index)
    }

    fn memory_index(&mut self, index: u32) -> Result<u32> {
        self.translate(ExternalKind::Memory, index)
    }
}

impl ReencodeComponent for Rewriter<'_> {
    fn module_index(&mut self, index: u32) -> u32 {
        self.passes_modules = true;
        index
    }

    fn outer_module_index(&mut self, _count: u32, index: u32) -> u32 {
        self.module_index(index)
    }
}
