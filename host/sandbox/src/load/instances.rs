//! Limits how many component instances a plugin creates. Each has a handle table that the memory limit doesn't cover.
//!
//! wasmtime 48 limits only core instances, and a few nested definitions can create thousands of component instances. No
//! upstream report is known. This check can go when wasmtime can limit the component instances in a store.

use wasmparser::{ComponentAlias, ComponentExternalKind, ComponentInstance, ComponentOuterAliasKind};
use wasmparser::{ComponentTypeRef, Payload};

use super::error::LoadError;

/// The maximum number of component instances. A plugin usually has two, plus two for each composed component.
const MAX_INSTANCES: usize = 64;

/// Counts component instances while a file is parsed. It holds the components and modules that the parser is currently
/// inside, outermost first.
#[derive(Default)]
pub(super) struct Instances(Vec<Definition>);

/// A component or a core module.
#[derive(Default)]
struct Definition {
    is_component: bool,
    /// The number of nested instances that instantiating this definition creates.
    nested: usize,
    /// For each component in this definition's index space, the number of instances that it would create. The number is
    /// `None` for a component that is imported, aliased or re-exported.
    components: Vec<Option<usize>>,
}

impl Instances {
    /// Counts the instances that one parsed section creates. Fails if the total is too high, or can't be determined.
    pub(super) fn count(&mut self, payload: &Payload<'_>) -> Result<(), LoadError> {
        match payload {
            Payload::Version { encoding, .. } => {
                let is_component = *encoding == wasmparser::Encoding::Component;
                self.0.push(Definition { is_component, ..Definition::default() });
            }
            Payload::End(_) => {
                if let Some(ended) = self.0.pop()
                    && ended.is_component
                    && let Some(parent) = self.0.last_mut()
                {
                    parent.components.push(Some(ended.nested + 1));
                }
            }
            _ => {
                if let Some(current) = self.0.last_mut() {
                    current.add(payload)?;
                }
            }
        }
        Ok(())
    }
}

impl Definition {
    fn add(&mut self, payload: &Payload<'_>) -> Result<(), LoadError> {
        match payload {
            Payload::ComponentInstanceSection(instances) => {
                for instance in instances.clone() {
                    if let ComponentInstance::Instantiate { component_index, .. } = instance? {
                        self.instantiate(component_index)?;
                    }
                }
            }
            Payload::ComponentImportSection(imports) => {
                for import in imports.clone() {
                    if matches!(import?.ty, ComponentTypeRef::Component(_)) {
                        self.components.push(None);
                    }
                }
            }
            Payload::ComponentExportSection(exports) => {
                for export in exports.clone() {
                    if export?.kind == ComponentExternalKind::Component {
                        self.components.push(None);
                    }
                }
            }
            Payload::ComponentAliasSection(aliases) => {
                for alias in aliases.clone() {
                    let is_component = matches!(
                        alias?,
                        ComponentAlias::InstanceExport { kind: ComponentExternalKind::Component, .. }
                            | ComponentAlias::Outer { kind: ComponentOuterAliasKind::Component, .. }
                    );
                    if is_component {
                        self.components.push(None);
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn instantiate(&mut self, index: u32) -> Result<(), LoadError> {
        let Some(Some(instances)) = self.components.get(index as usize) else {
            let reason = "it instantiates an imported or aliased component; nest the component where it is used";
            return Err(LoadError::TooLarge(reason.to_owned()));
        };
        self.nested += instances;
        if self.nested >= MAX_INSTANCES {
            return Err(LoadError::TooLarge(format!("it has more than {MAX_INSTANCES} component instances")));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use crate::instrument;

    #[test]
    fn nested_instances_multiply_and_foreign_components_are_refused() {
        let instances = |count| "(instance (instantiate $c))".repeat(count);
        let nested = |inner, outer| format!("(component $c (component $c) {}) {}", instances(inner), instances(outer));
        for (fields, error) in [
            (format!("(core module) {}", nested(8, 7)), None),
            (nested(7, 8), Some("more than 64")),
            (format!(r#"(import "other" (component)) {}"#, nested(7, 8)), Some("more than 64")),
            (format!("(component $c) (component {})", instances(1)), Some("aliased")),
        ] {
            let result = instrument(&wat::parse_str(format!("(component {fields})")).unwrap());
            let message = result.err().map(|error| error.to_string());
            assert_eq!(message.is_some(), error.is_some(), "{fields}: {message:?}");
            assert!(message.unwrap_or_default().contains(error.unwrap_or_default()), "{fields}");
        }
    }
}
