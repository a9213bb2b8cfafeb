//! The code of a new version, which a request sends, keeps or names by its digest.

use std::sync::Arc;

use jobq_queue::{CodeOwner, DeployedVersion, Deployment, DeploymentSpec, Digest};

use super::deployer::Deployer;
use super::error::DeployError;
use super::language::CodeLanguage;

/// Where the code of a new version comes from.
pub enum DraftCode {
    /// Keeps the newest version's code, which must be in this language if one is given. An external type has none.
    Keep(Option<CodeLanguage>),
    /// Code that the request has sent.
    Given {
        /// Its language.
        language: CodeLanguage,
        /// Its SHA-256.
        digest: Digest,
        /// The contents of its file.
        bytes: Arc<[u8]>,
    },
    /// Code that a stored version uses. Its type must have the same owner, and be one that the caller may deploy.
    Stored {
        /// Its language.
        language: CodeLanguage,
        /// Its SHA-256.
        digest: Digest,
    },
    /// The code of the version that is restored.
    Of(Box<Deployment>),
}

/// The code of a new version. Stored code is read from the database only if it is needed.
#[derive(Clone)]
pub(super) struct Code {
    /// Empty if there is no code.
    pub(super) extension: String,
    pub(super) digest: Digest,
    pub(super) len: u64,
    pub(super) source: Source,
}

#[derive(Clone)]
pub(super) enum Source {
    Given(Arc<[u8]>),
    Of(DeployedVersion),
    /// The request has named code that the daemon doesn't have.
    Missing,
    /// The type is external.
    None,
}

impl Code {
    /// Returns the code of an external type.
    pub(super) fn none(draft: &DraftCode) -> Result<Self, DeployError> {
        if !matches!(draft, DraftCode::Keep(None) | DraftCode::Of(_)) {
            return Err(DeployError::Invalid(
                "with `handler` set to `external`, a type has no `language` and no code".to_owned(),
            ));
        }
        Ok(Self { extension: String::new(), digest: DeploymentSpec::NO_CODE, len: 0, source: Source::None })
    }

    fn of(Deployment { version, spec, code_len, .. }: &Deployment) -> Self {
        let source = Source::Of(version.clone());
        Self { extension: spec.extension.clone(), digest: spec.code_digest, len: *code_len, source }
    }
}

impl Deployer<'_> {
    /// Finds the code that `draft` refers to. `newest` is the type's newest version.
    pub(super) async fn find_code(
        &self,
        draft: &DraftCode,
        newest: Option<&Deployment>,
        owner: &CodeOwner,
    ) -> Result<Code, DeployError> {
        match draft {
            DraftCode::Given { language, digest, bytes } => Ok(Code {
                extension: language.extension(bytes).to_owned(),
                digest: *digest,
                len: bytes.len() as u64,
                source: Source::Given(bytes.clone()),
            }),
            DraftCode::Stored { language, digest } => self.stored_code(*language, *digest, owner).await,
            DraftCode::Of(deployment) => Ok(Code::of(deployment)),
            DraftCode::Keep(language) => {
                let is_kept = |newest: &&Deployment| {
                    CodeLanguage::of(&newest.spec).is_some_and(|own| language.is_none_or(|asked| asked == own))
                };
                let message = "expected `source`, `source_base64` or `code_sha256`, because the type has no code in \
                               this language";
                newest.filter(is_kept).map(Code::of).ok_or_else(|| DeployError::Invalid(message.to_owned()))
            }
        }
    }

    /// Code that only other owners or other callers' types use counts as missing, so that a digest reveals nothing.
    async fn stored_code(
        &self,
        language: CodeLanguage,
        digest: Digest,
        owner: &CodeOwner,
    ) -> Result<Code, DeployError> {
        let versions = self.store.versions_with_code(owner.clone(), digest).await?;
        if let Some(version) = versions.into_iter().find(|version| self.covers(version.job_type.as_str())) {
            let stored = self.store.deployments(version.job_type).await?;
            let is_same =
                |it: &&Deployment| it.spec.code_digest == digest && CodeLanguage::of(&it.spec) == Some(language);
            if let Some(deployment) = stored.iter().find(is_same) {
                return Ok(Code::of(deployment));
            }
        }
        Ok(Code { extension: language.extension(&[]).to_owned(), digest, len: 0, source: Source::Missing })
    }

    pub(super) async fn read_code(&self, code: &Code) -> Result<Arc<[u8]>, DeployError> {
        let stored = match &code.source {
            Source::Given(bytes) => return Ok(bytes.clone()),
            Source::Of(version) => self.store.deployed_code(version.job_type.clone(), version.digest).await?,
            Source::Missing | Source::None => None,
        };
        stored.map(Arc::from).ok_or_else(|| DeployError::MissingCode(vec![code.digest]))
    }
}
