//! The payload.

use serde::Deserialize;

use crate::format::Format;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Payload {
    pub(crate) input: String,
    #[serde(default)]
    output: Option<Output>,
    #[serde(default)]
    pub(crate) max_width: Side,
    #[serde(default)]
    pub(crate) max_height: Side,
    /// Allowed only if the output is a JPEG.
    pub(crate) quality: Option<Quality>,
}

impl Payload {
    /// Returns the thumbnail's path and format. By default, it is next to the input and has the same format.
    pub(crate) fn output(&self, source: Format) -> (String, Format) {
        match &self.output {
            Some(Output { name, format }) => (name.clone(), *format),
            None => {
                let stem = match self.input.rsplit_once('.') {
                    Some((stem, extension)) if Format::of_extension(extension).is_some() => stem,
                    _ => &self.input,
                };
                (format!("{stem}.thumb.{}", source.extension()), source)
            }
        }
    }
}

/// The path of the thumbnail, and the format that its extension selects.
#[derive(Debug, Deserialize)]
#[serde(try_from = "String")]
struct Output {
    name: String,
    format: Format,
}

impl TryFrom<String> for Output {
    type Error = String;

    fn try_from(name: String) -> Result<Output, String> {
        match name.rsplit_once('.').and_then(|(_, extension)| Format::of_extension(extension)) {
            Some(format) => Ok(Output { name, format }),
            None => Err(format!("{name:?} should end in .jpg, .jpeg or .png")),
        }
    }
}

/// The maximum width or height of the thumbnail, in pixels.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(try_from = "i64")]
pub(crate) struct Side(pub(crate) u32);

impl Side {
    const MAX: u32 = 4_096;
}

impl Default for Side {
    fn default() -> Side {
        Side(256)
    }
}

impl TryFrom<i64> for Side {
    type Error = String;

    fn try_from(pixels: i64) -> Result<Side, String> {
        match u32::try_from(pixels) {
            Ok(pixels @ 1..=Side::MAX) => Ok(Side(pixels)),
            _ => Err(format!("{pixels} must be between 1 and {} pixels", Side::MAX)),
        }
    }
}

/// The JPEG quality, from 1 (smallest file) to 100 (best picture).
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(try_from = "i64")]
pub(crate) struct Quality(pub(crate) u8);

impl Default for Quality {
    fn default() -> Quality {
        Quality(80)
    }
}

impl TryFrom<i64> for Quality {
    type Error = String;

    fn try_from(percent: i64) -> Result<Quality, String> {
        match u8::try_from(percent) {
            Ok(percent @ 1..=100) => Ok(Quality(percent)),
            _ => Err(format!("{percent} must be between 1 and 100")),
        }
    }
}
