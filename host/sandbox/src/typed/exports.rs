//! Lists the functions that a component exports, and selects the one that a job type calls.

use serde::{Deserialize, Serialize};
use thiserror::Error;
use wasmtime::component::Component;
use wasmtime::component::types::{ComponentFunc, ComponentItem};

use super::signature::Signature;
pub use super::signature::Uncallable;
use crate::load::missing_imports::shown;

/// An error lists at most this many functions.
const MAX_LISTED: usize = 30;

/// At most this many functions are examined to build that list, because each signature can be large.
const MAX_EXAMINED: usize = 100;

/// The functions that Wizer and componentize-py call before they take a snapshot. They remain exported, but aren't part
/// of the interface that the author has written.
const INITIALISERS: [(Option<&str>, &str); 2] = [(None, "wizer-initialize"), (Some("exports"), "init")];

/// Why no function of a component can be called as a typed export.
#[derive(Clone, Debug, Error, Serialize, Deserialize)]
pub enum ExportError {
    /// The component exports no function.
    #[error(
        "build it for a world that exports a function, such as `job-handler` in wit/, or as a program with a main \
         function. It exports no function, so jobq has nothing to call"
    )]
    NoFunction,
    /// The component has several functions, and `export` isn't set, or matches more than one.
    #[error("set `export` for its job type to the function that jobs should call: {0}")]
    Ambiguous(Choices),
    /// `export` matches no function.
    #[error(
        "change `export` for its job type, because the component doesn't export `{}`. Choose one of {choices}",
        shown(.wanted)
    )]
    NotFound {
        /// The value of `export`.
        wanted: String,
        /// The functions that it could name instead.
        choices: Choices,
    },
    /// JSON can't express the signature of the selected function.
    #[error(
        "export a function that takes and returns only values, and set `export` for its job type to that. jobq cannot \
         call `{}`, because {reason}", shown(.name)
    )]
    Uncallable {
        /// The full name of the function.
        name: String,
        /// What is wrong with its signature.
        reason: Uncallable,
    },
    /// `export` is set for a script, or for a program that is a core module.
    #[error("remove `export` from its job type, because only a component has functions that WIT describes")]
    NotComponent,
}

/// The first 30 functions that `export` could name, and how many others there are.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Choices {
    names: Vec<String>,
    others: usize,
}

impl ExportError {
    /// Returns the names that the error suggests for `export`.
    pub fn choices(&self) -> &[String] {
        match self {
            Self::Ambiguous(choices) | Self::NotFound { choices, .. } => &choices.names,
            Self::NoFunction | Self::Uncallable { .. } | Self::NotComponent => &[],
        }
    }
}

impl Choices {
    /// Lists those of `functions` that can be called. If none can, returns the error for the first.
    fn of(functions: &[Export<'_>]) -> Result<Self, ExportError> {
        // The names of constructors and methods start with a bracket.
        let mut free = functions.iter().filter(|function| !function.name.starts_with('['));
        let examined = free.by_ref().take(MAX_EXAMINED);
        let callable = examined.filter(|function| function.signature().is_ok()).take(MAX_LISTED);
        let names: Vec<_> = callable.map(|function| shown(&function.full_name())).collect();
        if names.is_empty() {
            functions.first().ok_or(ExportError::NoFunction)?.signature()?;
        }
        Ok(Self { names, others: free.count() })
    }
}

impl std::fmt::Display for Choices {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "`{}`", self.names.join("`, `"))?;
        if self.others > 0 {
            write!(f, ", and {} more", self.others)?;
        }
        Ok(())
    }
}

/// A function that a component exports.
#[derive(Clone)]
pub(super) struct Export<'a> {
    /// The name of its interface, such as `acme:images/convert@1.0.0`, or `None` if the world exports it directly.
    pub(super) interface: Option<&'a str>,
    pub(super) name: &'a str,
    pub(super) ty: ComponentFunc,
}

impl Export<'_> {
    pub(super) fn full_name(&self) -> String {
        match self.interface {
            Some(interface) => format!("{interface}#{}", self.name),
            None => self.name.to_owned(),
        }
    }

    fn signature(&self) -> Result<Signature, ExportError> {
        Signature::of(&self.ty).map_err(|reason| ExportError::Uncallable { name: self.full_name(), reason })
    }

    /// Returns whether `interface#name` names this function, perhaps without its version or its interface.
    fn matches(&self, interface: Option<&str>, name: &str) -> bool {
        let without_version = self.interface.and_then(|own| own.split('@').next());
        self.name == name && (interface.is_none() || interface == self.interface || interface == without_version)
    }
}

/// Calls `inspect` with the functions of `component`, in the order in which it exports them.
pub(super) fn with_exports<T>(component: &Component, inspect: impl FnOnce(Vec<Export<'_>>) -> T) -> T {
    let engine = component.engine();
    let component_type = component.component_type();
    let items: Vec<_> = component_type.exports(engine).collect();
    let mut functions = Vec::new();
    for (outer, item) in &items {
        match &item.ty {
            ComponentItem::ComponentFunc(ty) => functions.push(Export { interface: None, name: outer, ty: ty.clone() }),
            ComponentItem::ComponentInstance(interface) => {
                for (name, item) in interface.exports(engine) {
                    if let ComponentItem::ComponentFunc(ty) = item.ty {
                        functions.push(Export { interface: Some(outer), name, ty });
                    }
                }
            }
            _ => {}
        }
    }
    functions.retain(|function| !INITIALISERS.contains(&(function.interface, function.name)));
    inspect(functions)
}

/// Checks that `wanted` names a function of `component` that can be called. Without `wanted`, there must be only one.
pub(crate) fn check(component: &Component, wanted: Option<&str>) -> Result<(), ExportError> {
    with_exports(component, |functions| select(functions, wanted).map(drop))
}

/// Returns the function that `wanted` names, or the only one, with its signature.
pub(super) fn select<'a>(
    functions: Vec<Export<'a>>,
    wanted: Option<&str>,
) -> Result<(Export<'a>, Signature), ExportError> {
    let candidates = match wanted {
        Some(wanted) => named(functions, wanted)?,
        None => functions,
    };
    match &candidates[..] {
        [function] => Ok((function.clone(), function.signature()?)),
        others => Err(ExportError::Ambiguous(Choices::of(others)?)),
    }
}

/// Returns the function whose full name is `wanted`, or else every function that `wanted` matches.
fn named<'a>(functions: Vec<Export<'a>>, wanted: &str) -> Result<Vec<Export<'a>>, ExportError> {
    let (interface, name) = match wanted.split_once('#') {
        Some((interface, name)) => (Some(interface), name),
        None => (None, wanted),
    };
    let matching: Vec<_> = functions.iter().filter(|function| function.matches(interface, name)).cloned().collect();
    if matching.is_empty() {
        return Err(ExportError::NotFound { wanted: wanted.to_owned(), choices: Choices::of(&functions)? });
    }
    match matching.iter().find(|function| function.interface == interface) {
        Some(exact) => Ok(vec![exact.clone()]),
        None => Ok(matching),
    }
}
