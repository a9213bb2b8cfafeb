//! The payload.

use std::fmt;
use std::num::NonZeroU64;
use std::time::Duration;

use jobq_guest::http::Url;
use serde::Deserialize;
use serde::de::{Deserializer, Error, MapAccess, Visitor};
use serde_json::value::RawValue;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Hook {
    pub(crate) url: Url,
    /// Sent byte for byte as it appears in the payload.
    pub(crate) body: Box<RawValue>,
    #[serde(default)]
    pub(crate) headers: Headers,
    timeout_ms: Option<NonZeroU64>,
}

impl Hook {
    pub(crate) fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms.map_or(10_000, NonZeroU64::get))
    }
}

/// Request headers whose names are unique, ignoring case. A map would silently keep the last of two duplicates.
#[derive(Debug, Default)]
pub(crate) struct Headers(pub(crate) Vec<(String, String)>);

impl Headers {
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(other, _)| other.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str())
    }
}

impl<'de> Deserialize<'de> for Headers {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Headers, D::Error> {
        deserializer.deserialize_map(Headers::default())
    }
}

impl<'de> Visitor<'de> for Headers {
    type Value = Headers;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object of strings")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Headers, A::Error> {
        while let Some((name, value)) = map.next_entry::<String, String>()? {
            if self.get(&name).is_some() {
                return Err(A::Error::custom(format!("duplicate header `{name}`; join its values with commas")));
            }
            self.0.push((name, value));
        }
        Ok(self)
    }
}
