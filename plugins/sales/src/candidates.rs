//! Infers the format of a column by elimination.

/// A way to write values.
pub(crate) trait Format {
    type Value: PartialEq;

    /// Returns `None` if `text` isn't a valid value in this format.
    fn parse(&self, text: &str) -> Option<Self::Value>;

    /// Whether a value that fits only this format is more likely a mistake than evidence.
    fn is_unlikely(&self) -> bool {
        false
    }
}

/// The formats that fit the values seen so far. Never empty.
pub(crate) struct Candidates<F>(Vec<F>);

/// Why a text has no single value.
pub(crate) enum Unreadable<'a, F> {
    /// No candidate fits. Has the format of the column, if that is settled.
    Invalid(Option<&'a F>),
    /// These two candidates give different values.
    Ambiguous(&'a F, &'a F),
}

impl<F: Format> Candidates<F> {
    /// Starts with the format that the payload chose, or else with all `known` ones.
    pub(crate) fn new(chosen: Option<F>, known: impl IntoIterator<Item = F>) -> Candidates<F> {
        Candidates(chosen.map_or_else(|| known.into_iter().collect(), |format| vec![format]))
    }

    pub(crate) fn settled(&self) -> Option<&F> {
        if let [format] = &self.0[..] { Some(format) } else { None }
    }

    pub(crate) fn fits(&self, text: &str) -> bool {
        self.0.iter().any(|format| format.parse(text).is_some())
    }

    /// Eliminates the candidates that `text` doesn't fit. An invalid text eliminates none.
    pub(crate) fn narrow(&mut self, text: &str) {
        if self.settled().is_none() && self.0.iter().any(|format| !format.is_unlikely() && format.parse(text).is_some())
        {
            self.0.retain(|format| format.parse(text).is_some());
        }
    }

    /// The value on which all fitting candidates agree.
    pub(crate) fn parse(&self, text: &str) -> Result<F::Value, Unreadable<'_, F>> {
        let mut readings = self.0.iter().filter_map(|format| Some((format, format.parse(text)?)));
        let (first, value) = readings.next().ok_or(Unreadable::Invalid(self.settled()))?;
        match readings.find(|(_, other)| *other != value) {
            Some((second, _)) => Err(Unreadable::Ambiguous(first, second)),
            None => Ok(value),
        }
    }
}
