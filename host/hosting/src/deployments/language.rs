//! The languages in which a handler can be deployed.

use jobq_queue::DeploymentSpec;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The language of a deployment's code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum CodeLanguage {
    /// JavaScript.
    Js,
    /// TypeScript.
    Ts,
    /// A Python script, or a `.pyz` bundle from `jobq plugin build`.
    Python,
    /// A WebAssembly file.
    Wasm,
}

impl CodeLanguage {
    /// Returns the language of a plugin file with this extension.
    pub fn of_extension(extension: &str) -> Self {
        match extension {
            "js" => Self::Js,
            "ts" => Self::Ts,
            "py" | "pyz" => Self::Python,
            _ => Self::Wasm,
        }
    }

    /// Returns the language of a version's code, or `None` if it has none.
    pub fn of(spec: &DeploymentSpec) -> Option<Self> {
        if spec.has_code() { Some(Self::of_extension(&spec.extension)) } else { None }
    }

    /// Returns the extension that `code` would have as a plugin file.
    pub fn extension(self, code: &[u8]) -> &'static str {
        match self {
            Self::Js => "js",
            Self::Ts => "ts",
            Self::Python if code.starts_with(b"PK\x03\x04") => "pyz",
            Self::Python => "py",
            Self::Wasm => "wasm",
        }
    }
}
