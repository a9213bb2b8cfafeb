//! The settings of a job type that affect how its plugin is loaded.

use serde::{Deserialize, Serialize};

use crate::limits::Metering;
use crate::script::variables::Variables;

/// How a plugin is loaded. A [`Metering`] converts to options that refuse unknown imports and have no export or
/// variables.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LoadOptions {
    /// The engine to compile for.
    pub metering: Metering,
    /// What happens if the plugin imports functions that jobq doesn't provide.
    pub unknown_imports: UnknownImports,
    /// The function to call as a typed export, such as `acme:images/convert#resize`. The version or the whole interface
    /// may be left out if only one function matches. With `None`, jobq calls the plugin's handler, HTTP handler or main
    /// function, or else its only function.
    pub export: Option<String>,
    /// The environment variables that a script's top-level code is evaluated for. Other plugins ignore them.
    pub variables: Variables,
}

impl From<Metering> for LoadOptions {
    fn from(metering: Metering) -> Self {
        Self { metering, unknown_imports: UnknownImports::Refuse, export: None, variables: Variables::default() }
    }
}

/// What happens if a plugin imports functions that jobq doesn't provide.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum UnknownImports {
    /// The plugin isn't loaded.
    #[default]
    Refuse,
    /// The plugin is loaded, and an attempt traps if it calls such a function. Imported memories, tables, globals and
    /// modules are still refused.
    Trap,
}
