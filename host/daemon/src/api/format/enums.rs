//! The string enums of the JSON API: statuses, outcomes and log sources.

use std::borrow::Cow;

use jobq_queue::{DependencyState, LogSource, Outcome, Status, WaitKind, Waiting};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Deserializes a string as the one of `all` that has this `name`.
pub(crate) fn deserialize_word<'de, D: Deserializer<'de>, T: Copy>(
    deserializer: D,
    all: impl IntoIterator<Item = T>,
    name: fn(T) -> &'static str,
) -> Result<T, D::Error> {
    let text = String::deserialize(deserializer)?;
    all.into_iter().find(|word| name(*word) == text).ok_or_else(|| D::Error::custom(format!("unknown value `{text}`")))
}

macro_rules! words {
    ($(#[$about:meta])* $name:ident($word:ty) = $all:expr) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub struct $name(pub $word);

        impl $name {
            /// Returns the value as it appears in JSON.
            pub const fn as_str(self) -> &'static str {
                self.0.as_str()
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.as_str())
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                deserialize_word(deserializer, $all.map(Self), Self::as_str)
            }
        }

        impl JsonSchema for $name {
            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!({ "type": "string", "enum": $all.map(|word| word.as_str()) })
            }
        }
    };
}

words! {
    /// The state of a job.
    JobStatus(Status) = Status::ALL
}

words! {
    /// What a pending or failed job is waiting for: a worker (`due`), its time (`scheduled`), its parents (`blocked`),
    /// or a wait in its handler (`suspended`).
    WaitingFor(Waiting) = Waiting::ALL
}

words! {
    /// What a handler can wait for.
    KindOfWait(WaitKind) = WaitKind::ALL
}

words! {
    /// How an attempt ended.
    AttemptOutcome(Outcome) = Outcome::ALL
}

words! {
    /// The state of a job's dependency on a parent.
    Dependency(DependencyState) = DependencyState::ALL
}

words! {
    /// Where a log line comes from.
    LineSource(LogSource) = [LogSource::Log, LogSource::Stdout, LogSource::Stderr]
}
