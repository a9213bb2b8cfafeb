//! The name of a tenant, which is also the prefix of its job types.

use std::borrow::Borrow;
use std::fmt;
use std::sync::Arc;

use thiserror::Error;

use super::name;
use super::type_pattern::TypePattern;

/// The longest name, in characters. It fits a UUID, and leaves 23 characters for the rest of a job type.
const MAX_LEN: usize = 40;

/// The name of a [`Tenant`](crate::Tenant). The tenant `acme` owns the job types that match `acme.*`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TenantName(Arc<str>);

/// The error for an invalid [`TenantName`].
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("`{0}` is not a valid tenant name: expected 1 to {MAX_LEN} letters, digits, `_` and `-`, other than `self`")]
pub struct TenantNameError(String);

impl TenantName {
    /// The pattern that stands for a tenant's own job types in a plan, and for those of all tenants in a daemon's
    /// report.
    pub const SELF: &'static str = "self.*";

    /// How the name of a tenant's token begins. No other token or user can have a colon in its name.
    pub(crate) const TOKEN_PREFIX: &'static str = "tenant:";

    /// Parses a name.
    ///
    /// # Errors
    ///
    /// Fails unless it has 1 to 40 of the characters `A-Z a-z 0-9 _ -`. The name `self` is reserved.
    pub fn parse(text: &str) -> Result<Self, TenantNameError> {
        if !name::is_name(text) || text.contains('.') || text.len() > MAX_LEN || text == "self" {
            return Err(TenantNameError(text.chars().take(80).collect()));
        }
        Ok(Self(text.into()))
    }

    /// Returns the name that a tenant must have to own `job_type`, which may be a pattern.
    pub fn owner_of(job_type: &str) -> Option<&str> {
        job_type.split_once('.').map(|(prefix, _)| prefix)
    }

    /// Returns the name of the tenant's token.
    pub fn token_name(&self) -> String {
        format!("{}{self}", Self::TOKEN_PREFIX)
    }

    /// Returns the tenant whose token has this name, or `None` if the token isn't a tenant's.
    pub fn of_token(token_name: &str) -> Option<Self> {
        Self::parse(token_name.strip_prefix(Self::TOKEN_PREFIX)?).ok()
    }

    /// Returns the name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the pattern that matches the tenant's job types.
    pub fn types(&self) -> TypePattern {
        TypePattern::under(&self.0)
    }
}

impl Borrow<str> for TenantName {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for TenantName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
