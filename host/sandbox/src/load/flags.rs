//! Limits the `flags` in the values that wasmtime copies without knowing their Rust type.
//!
//! These values are the arguments of an unknown import, and the items of a stream or future between two nested
//! components. wasmtime allocates a `String` for each flag that is set, but version 48 counts only the name's length
//! against the per-call limit, so 2 MB of flags become 700 MB. No upstream report is known. This check can be removed
//! once wasmtime counts what it allocates.

use std::collections::HashMap;

use wasmparser::component_types::{
    ComponentAnyTypeId, ComponentDefinedType, ComponentDefinedTypeId, ComponentEntityType, ComponentValType,
};
use wasmparser::types::Types;
use wasmparser::{Parser, Payload, ValidPayload, Validator, WasmFeatures};

use super::error::LoadError;
use super::missing_imports::shown;

/// The most `flags` that such a value can hold.
const MAX_FLAGS: usize = 1_000;

/// Fails if an import of a valid `component`, or one of its streams or futures, can carry more than [`MAX_FLAGS`].
pub(super) fn check(component: &[u8], features: WasmFeatures) -> Result<(), LoadError> {
    let mut validator = Validator::new_with_features(features);
    let mut counter = Counter::default();
    let mut imports = Vec::new();
    let mut depth = 0;
    for payload in Parser::new(0).parse_all(component) {
        let payload = payload?;
        match &payload {
            Payload::Version { .. } => depth += 1,
            Payload::End(_) => depth -= 1,
            Payload::ComponentImportSection(section) if depth == 1 => {
                for import in section.clone() {
                    imports.push(import?.name.name);
                }
            }
            _ => {}
        }
        let ValidPayload::End(types) = validator.payload(&payload)? else { continue };

        counter.check_streams(&types)?;
        if depth == 0 {
            for name in &imports {
                let Some(item) = types.component_item_for_import(name) else { continue };
                counter.check_import(&types, name, item.ty)?;
            }
        }
    }
    Ok(())
}

fn too_many(carrier: String) -> LoadError {
    LoadError::TooManyFlags { carrier, limit: MAX_FLAGS }
}

/// Caches how many `flags` a value of each type can hold, because types share their parts.
#[derive(Default)]
struct Counter(HashMap<ComponentDefinedTypeId, usize>);

impl Counter {
    fn check_streams(&mut self, types: &Types) -> Result<(), LoadError> {
        for index in 0..types.as_ref().component_type_count() {
            let ComponentAnyTypeId::Defined(id) = types.component_any_type_at(index) else { continue };
            let flags = match &types[id] {
                ComponentDefinedType::Stream { ty, .. } => self.sum(types, ty).saturating_mul(usize::MAX),
                ComponentDefinedType::Future { ty, .. } => self.sum(types, ty),
                _ => 0,
            };
            if flags > MAX_FLAGS {
                return Err(too_many("a stream or future".to_owned()));
            }
        }
        Ok(())
    }

    fn check_import(&mut self, types: &Types, name: &str, import: ComponentEntityType) -> Result<(), LoadError> {
        match import {
            ComponentEntityType::Instance(id) => {
                for item in types[id].exports.values() {
                    self.check_import(types, name, item.ty)?;
                }
            }
            ComponentEntityType::Func(id) => {
                let flags = self.sum(types, types[id].params.iter().map(|(_, ty)| ty));
                if flags > MAX_FLAGS {
                    return Err(too_many(format!("the import `{}`", shown(name))));
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn sum<'a>(&mut self, types: &Types, parts: impl IntoIterator<Item = &'a ComponentValType>) -> usize {
        let mut sum = 0_usize;
        for part in parts {
            if let ComponentValType::Type(id) = part {
                sum = sum.saturating_add(self.count(types, *id));
            }
        }
        sum
    }

    /// Returns an upper bound on the `flags` in one value. The validator limits how deeply types nest.
    fn count(&mut self, types: &Types, id: ComponentDefinedTypeId) -> usize {
        if let Some(count) = self.0.get(&id) {
            return *count;
        }
        let count = match &types[id] {
            ComponentDefinedType::Flags(_) => 1,
            ComponentDefinedType::Record(record) => self.sum(types, record.fields.values()),
            ComponentDefinedType::Variant(variant) => self.sum(types, variant.cases.values().flat_map(|case| &case.ty)),
            ComponentDefinedType::Tuple(tuple) => self.sum(types, &tuple.types),
            ComponentDefinedType::Option { ty, .. } => self.sum(types, [ty]),
            ComponentDefinedType::Result { ok, err, .. } => self.sum(types, ok.iter().chain(err)),
            ComponentDefinedType::List { element, .. } | ComponentDefinedType::FixedLengthList { element, .. } => {
                self.sum(types, [element]).saturating_mul(usize::MAX)
            }
            ComponentDefinedType::Map { key, value, .. } => self.sum(types, [key, value]).saturating_mul(usize::MAX),
            ComponentDefinedType::Primitive(_)
            | ComponentDefinedType::Enum(_)
            | ComponentDefinedType::Own(_)
            | ComponentDefinedType::Borrow(_)
            | ComponentDefinedType::Future { .. }
            | ComponentDefinedType::Stream { .. } => 0,
        };
        self.0.insert(id, count);
        count
    }
}
