//! The code of a new version, which a request either sends or keeps.

use std::sync::Arc;

use jobq_queue::{Deployment, DeploymentSpec, Digest};

use super::error::DeployError;
use super::language::CodeLanguage;
use super::loader::Loader;

/// Where the code of a new version comes from.
pub enum DraftCode {
    /// Keeps the newest version's code, which must be in this language.
    Keep(CodeLanguage),
    /// New code.
    Given {
        /// The extension that the code would have as a file.
        extension: String,
        /// The contents of that file.
        bytes: Arc<[u8]>,
    },
}

impl DraftCode {
    /// Returns the bytes of new code.
    pub fn size(&self) -> usize {
        match self {
            Self::Keep(_) => 0,
            Self::Given { bytes, .. } => bytes.len(),
        }
    }
}

/// The code of a new version. Code that is kept is read from the database only if it is needed.
pub(super) struct Code<'a> {
    pub(super) extension: &'a str,
    pub(super) digest: Digest,
    pub(super) len: usize,
    bytes: Bytes<'a>,
}

enum Bytes<'a> {
    Given(&'a Arc<[u8]>),
    Of(&'a Deployment),
}

impl<'a> Code<'a> {
    pub(super) fn of(draft: &'a DraftCode, newest: Option<&'a Deployment>) -> Result<Self, DeployError> {
        match (draft, newest) {
            (DraftCode::Given { extension, bytes }, _) => {
                Ok(Self { extension, digest: Digest::of(bytes), len: bytes.len(), bytes: Bytes::Given(bytes) })
            }
            (DraftCode::Keep(language), Some(newest))
                if *language == CodeLanguage::of_extension(&newest.spec.extension) =>
            {
                let DeploymentSpec { extension, code_digest, .. } = &newest.spec;
                Ok(Self { extension, digest: *code_digest, len: newest.code_len as usize, bytes: Bytes::Of(newest) })
            }
            (DraftCode::Keep(_), _) => {
                let message = "expected `source` or `source_base64`, because the type has no code in this language";
                Err(DeployError::Invalid(message.to_owned()))
            }
        }
    }

    pub(super) async fn read(&self, loader: &Loader) -> Result<Arc<[u8]>, DeployError> {
        match self.bytes {
            Bytes::Given(bytes) => Ok(bytes.clone()),
            Bytes::Of(deployment) => loader.stored_code(deployment).await,
        }
    }
}
