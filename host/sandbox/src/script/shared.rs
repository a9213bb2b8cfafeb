//! Makes sure that each engine is loaded once, however many scripts need it at the same time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;

use super::language::{LANGUAGES, Language};

/// The engine of each language, from when its first script is loaded.
pub(crate) struct SharedEngines<T>(BTreeMap<&'static str, Mutex<State<T>>>);

enum State<T> {
    NotLoaded,
    Loaded(Arc<T>),
    Failed { at: Instant, reason: String },
}

impl<T> SharedEngines<T> {
    pub(crate) fn new() -> Self {
        Self(LANGUAGES.iter().map(|language| (language.name, Mutex::new(State::NotLoaded))).collect())
    }

    /// Returns the engine of `language`. The first caller runs `load`, and the others wait for it.
    ///
    /// A failure also answers every request that was made before it, because each script in the directory would
    /// otherwise repeat a compilation that can take minutes. A later request tries again.
    pub(crate) fn get_or_load(
        &self,
        language: &Language,
        requested_at: Instant,
        load: impl FnOnce() -> Result<T, String>,
    ) -> Result<Arc<T>, String> {
        let mut state = self.0[language.name].lock();
        match &*state {
            State::Loaded(engine) => return Ok(Arc::clone(engine)),
            State::Failed { at, reason } if requested_at <= *at => return Err(reason.clone()),
            State::Failed { .. } | State::NotLoaded => {}
        }

        let result = load().map(Arc::new);
        *state = match &result {
            Ok(engine) => State::Loaded(Arc::clone(engine)),
            Err(reason) => State::Failed { at: Instant::now(), reason: reason.clone() },
        };
        result
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn only_a_request_after_a_failure_loads_the_engine_again() {
        let engines = SharedEngines::new();
        let language = &LANGUAGES[0];
        let early = Instant::now();
        let late = early + Duration::from_secs(3600);
        assert_eq!(engines.get_or_load(language, early, || Err("killed".to_owned())), Err("killed".to_owned()));
        assert_eq!(engines.get_or_load(language, early, || Ok(1)), Err("killed".to_owned()));
        assert_eq!(engines.get_or_load(language, late, || Ok(2)), Ok(Arc::new(2)));
        assert_eq!(engines.get_or_load(language, late, || Ok(3)), Ok(Arc::new(2)));
    }
}
