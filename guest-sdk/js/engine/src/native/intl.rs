//! The parts of `Intl` that need Unicode's data: collation, from ICU4X, and grapheme clusters.

use icu_collator::CollatorPreferences;
use icu_collator::options::{AlternateHandling, CaseLevel, CollatorOptions, Strength};
use icu_collator::preferences::{CollationCaseFirst, CollationNumericOrdering};
use rquickjs::{Object, Result};

#[rquickjs::module(rename_types = "camelCase")]
pub(super) mod functions {
    use icu_collator::Collator;
    use icu_locale_core::Locale;
    use rquickjs::{Ctx, Exception, Function, Object, Result};
    use unicode_segmentation::UnicodeSegmentation;

    /// Returns the `compare` function of an `Intl.Collator` with these resolved options.
    #[rquickjs::function]
    pub fn create_comparison<'js>(ctx: Ctx<'js>, tag: String, options: Object<'js>) -> Result<Function<'js>> {
        let invalid = |error: &dyn ToString| Exception::throw_range(&ctx, &error.to_string());
        let locale = Locale::try_from_str(&tag).map_err(|error| invalid(&error))?;
        let preferences = super::preferences(locale.into(), &options)?;
        let collator = Collator::try_new(preferences, super::options(&options)?).map_err(|error| invalid(&error))?;
        Function::new(ctx, move |left: rquickjs::String<'js>, right: rquickjs::String<'js>| -> Result<i32> {
            Ok(collator.compare(&left.to_string_lossy()?, &right.to_string_lossy()?) as i32)
        })
    }

    /// Returns the length of each grapheme cluster of `text`, in UTF-16 code units.
    #[rquickjs::function]
    pub fn grapheme_lengths(text: String) -> Vec<usize> {
        text.graphemes(true).map(|grapheme| grapheme.encode_utf16().count()).collect()
    }
}

/// Adds the options that override extensions of the language tag.
fn preferences(mut preferences: CollatorPreferences, options: &Object<'_>) -> Result<CollatorPreferences> {
    if let Some(is_numeric) = options.get::<_, Option<bool>>("numeric")? {
        let ordering = if is_numeric { CollationNumericOrdering::True } else { CollationNumericOrdering::False };
        preferences.numeric_ordering = Some(ordering);
    }
    if let Some(case_first) = options.get::<_, Option<String>>("caseFirst")? {
        preferences.case_first = Some(match case_first.as_str() {
            "upper" => CollationCaseFirst::Upper,
            "lower" => CollationCaseFirst::Lower,
            _ => CollationCaseFirst::False,
        });
    }
    Ok(preferences)
}

fn options(options: &Object<'_>) -> Result<CollatorOptions> {
    let sensitivity: String = options.get("sensitivity")?;
    let mut converted = CollatorOptions::default();
    converted.strength = Some(match sensitivity.as_str() {
        "base" | "case" => Strength::Primary,
        "accent" => Strength::Secondary,
        _ => Strength::Tertiary,
    });
    if sensitivity == "case" {
        converted.case_level = Some(CaseLevel::On);
    }
    if let Some(is_ignored) = options.get::<_, Option<bool>>("ignorePunctuation")? {
        let handling = if is_ignored { AlternateHandling::Shifted } else { AlternateHandling::NonIgnorable };
        converted.alternate_handling = Some(handling);
    }
    Ok(converted)
}
