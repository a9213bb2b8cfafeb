//! Decodes the source image, and refuses one that is damaged.

use std::fs::File;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io::{Cursor, Read};

use image::codecs::png::PngDecoder;
use image::metadata::Orientation;
use image::{DynamicImage, GrayImage, ImageDecoder, Limits, RgbImage};
use jobq_guest::{fatal, retry};
use zune_jpeg::JpegDecoder;
use zune_jpeg::errors::DecodeErrors;
use zune_jpeg::zune_core::bytestream::ZCursor;
use zune_jpeg::zune_core::colorspace::ColorSpace;
use zune_jpeg::zune_core::options::DecoderOptions;

use crate::format::Format;
use crate::truncation::{end_of_scans, probe};

/// The limit on decoded pixels, in bytes. A file of a few kilobytes can claim any size.
const MAX_DECODED: u64 = 160 << 20;

/// The limit on the file, in bytes. It is read into memory.
const MAX_FILE: u64 = 48 << 20;

/// The largest colour profile that is copied to a thumbnail, in bytes.
const MAX_PROFILE: usize = 64 << 10;

pub(crate) struct Source {
    pub(crate) format: Format,
    pub(crate) pixels: DynamicImage,
    /// The transformation that makes the picture upright.
    pub(crate) orientation: Orientation,
    pub(crate) profile: Option<Vec<u8>>,
}

#[derive(Debug, thiserror::Error)]
enum Unreadable {
    #[error("is not an image; this handler reads JPEG and PNG")]
    NoImage,
    #[error("is a .{0}; this handler reads JPEG and PNG")]
    Format(&'static str),
    #[error("is {width} × {height}, which takes {bytes} bytes to decode, more than {MAX_DECODED}")]
    TooBig { width: u32, height: u32, bytes: u64 },
    #[error("is damaged or incomplete ({0}); upload or export it again")]
    Damaged(String),
    #[error("needs more memory to decode; raise `memory` in this job type's settings")]
    OutOfMemory,
}

impl Source {
    /// Reads and decodes an image. Error messages start with `name`.
    pub(crate) fn read(name: &str, mut file: File) -> jobq_guest::Result<Source> {
        let size = file.metadata()?.len();
        if size > MAX_FILE {
            return Err(fatal(format!("{name}: is {size} bytes, over the limit of {MAX_FILE}")));
        }
        // The spare capacity lets `decode_jpeg` insert the probe without copying the file.
        let mut bytes = Vec::with_capacity(size as usize + probe().len());
        file.read_to_end(&mut bytes).map_err(|error| retry(format!("{name}: failed to read it: {error}")))?;
        decode(bytes).map_err(|error| fatal(format!("{name}: {error}")))
    }
}

fn decode(file: Vec<u8>) -> Result<Source, Unreadable> {
    let format = image::guess_format(&file).map_err(|_| Unreadable::NoImage)?;
    let mut source = match Format::of_image(format) {
        Some(Format::Jpeg) => decode_jpeg(file)?,
        Some(Format::Png) => decode_png(&file)?,
        None => return Err(Unreadable::Format(format.extensions_str().first().copied().unwrap_or("other"))),
    };
    // Thumbnails are RGB, so a grey or CMYK profile doesn't describe them.
    source.profile.take_if(|profile| profile.len() > MAX_PROFILE || profile.get(16..20) != Some(b"RGB "));
    Ok(source)
}

fn decode_jpeg(mut file: Vec<u8>) -> Result<Source, Unreadable> {
    // By default, the decoder fills in whatever is missing with grey.
    let options = DecoderOptions::default().set_strict_mode(true).set_max_width(usize::MAX).set_max_height(usize::MAX);
    let mut decoder = JpegDecoder::new_with_options(ZCursor::new(&file), options);
    decoder.decode_headers().map_err(damaged)?;
    let info = decoder.info().ok_or_else(|| damaged("no header"))?;
    let width = u32::from(info.width);
    let height = u32::from(info.height);
    let is_grey = decoder.input_colorspace() == Some(ColorSpace::Luma);
    let colors = if is_grey { ColorSpace::Luma } else { ColorSpace::RGB };
    let channels = colors.num_components() as u64;
    check_size((width, height), u64::from(width) * u64::from(height) * channels)?;

    let end = end_of_scans(&file, &info).ok_or_else(|| damaged("its image data ends early"))?;
    let options = options.jpeg_set_out_colorspace(colors);
    let mut without_probe = None;
    if info.sof.is_progressive() {
        let samples = JpegDecoder::new_with_options(ZCursor::new(&file), options).decode().map_err(from_jpeg_error)?;
        // Keeping only the checksum leaves enough memory for the second pass.
        without_probe = Some(checksum(&samples));
        file.splice(end..end, probe());
    }

    let mut decoder = JpegDecoder::new_with_options(ZCursor::new(&file), options);
    let samples = decoder.decode().map_err(from_jpeg_error)?;
    if without_probe.is_some_and(|expected| expected != checksum(&samples)) {
        return Err(damaged("its last scan ends early"));
    }
    let pixels = if is_grey {
        GrayImage::from_raw(width, height, samples).map(DynamicImage::from)
    } else {
        RgbImage::from_raw(width, height, samples).map(DynamicImage::from)
    };
    let orientation = decoder.exif().and_then(|exif| Orientation::from_exif_chunk(exif));
    Ok(Source {
        format: Format::Jpeg,
        pixels: pixels.ok_or_else(|| damaged("too few pixels"))?,
        orientation: orientation.unwrap_or(Orientation::NoTransforms),
        profile: decoder.icc_profile(),
    })
}

fn decode_png(file: &[u8]) -> Result<Source, Unreadable> {
    // `image` stops at the last pixel and skips damaged metadata, so first verify the checksum of every chunk.
    let mut options = png::DecodeOptions::default();
    options.set_skip_ancillary_crc_failures(false);
    let verifier = png::Decoder::new_with_options(Cursor::new(file), options);
    verifier.read_info().and_then(|mut reader| reader.finish()).map_err(damaged)?;

    let mut limits = Limits::no_limits();
    limits.max_alloc = Some(MAX_DECODED);
    let mut decoder = PngDecoder::with_limits(Cursor::new(file), limits).map_err(damaged)?;
    check_size(decoder.dimensions(), decoder.total_bytes())?;
    Ok(Source {
        format: Format::Png,
        orientation: decoder.orientation().map_err(damaged)?,
        profile: decoder.icc_profile().map_err(damaged)?,
        pixels: DynamicImage::from_decoder(decoder).map_err(damaged)?,
    })
}

fn checksum(samples: &[u8]) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(samples)
}

fn check_size((width, height): (u32, u32), bytes: u64) -> Result<(), Unreadable> {
    if bytes > MAX_DECODED { Err(Unreadable::TooBig { width, height, bytes }) } else { Ok(()) }
}

fn from_jpeg_error(error: DecodeErrors) -> Unreadable {
    match error {
        // zune-jpeg has no variant for a failed allocation.
        DecodeErrors::FormatStatic(message) if message.starts_with("Could not allocate") => Unreadable::OutOfMemory,
        other => damaged(other),
    }
}

fn damaged(error: impl ToString) -> Unreadable {
    Unreadable::Damaged(error.to_string().trim().into())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// The files that `fixtures/generate.py` wrote with Pillow.
    fn fixtures(extension: &str) -> Vec<(String, Vec<u8>)> {
        let paths = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures")).unwrap();
        let files: Vec<_> = paths
            .map(|entry| entry.unwrap().path())
            .filter(|path| path.extension().is_some_and(|other| other == extension))
            .map(|path| (path.display().to_string(), fs::read(path).unwrap()))
            .collect();
        assert!(!files.is_empty());
        files
    }

    #[test]
    fn intact_files_are_decoded_even_with_trailing_data() {
        for (name, mut file) in [fixtures("jpg"), fixtures("png")].concat() {
            // Phones append videos and other metadata.
            for trailer in ["", "ftypmp42"] {
                file.extend(trailer.bytes());
                let pixels = decode(file.clone()).unwrap_or_else(|error| panic!("{name}: {error}")).pixels.into_rgb8();
                assert_eq!(pixels.dimensions(), (40, 24), "{name}");
                assert!(pixels.get_pixel(0, 0)[0] < 60 && pixels.get_pixel(39, 23)[0] > 180, "{name}");
            }
        }
    }

    #[test]
    fn every_truncation_is_refused() {
        for (name, file) in [fixtures("jpg"), fixtures("png")].concat() {
            let accepted: Vec<_> = (0..file.len()).filter(|length| decode(file[..*length].to_vec()).is_ok()).collect();
            assert!(accepted.is_empty(), "{name}, {} bytes: {accepted:?}", file.len());
        }
    }

    #[test]
    fn a_truncated_jpeg_is_refused_despite_an_end_marker_or_padding() {
        for (name, file) in fixtures("jpg") {
            for length in 0..file.len() - 2 {
                for end in [&b"\xff\xd9"[..], &[0; 2000]] {
                    let result = decode([&file[..length], end].concat());
                    assert!(result.is_err(), "{name}: {length} + {} bytes", end.len());
                }
            }
        }
    }

    #[test]
    fn no_changed_byte_of_a_jpeg_causes_a_panic() {
        for (_, mut file) in fixtures("jpg") {
            for at in (0..file.len()).step_by(5) {
                file[at] ^= 0x11;
                _ = decode(file.clone());
                file[at] ^= 0x11;
            }
        }
    }

    #[test]
    fn every_changed_byte_of_a_png_is_refused() {
        for (name, mut file) in fixtures("png") {
            for at in 0..file.len() {
                file[at] ^= 0x10;
                assert!(decode(file.clone()).is_err(), "{name}, byte {at}");
                file[at] ^= 0x10;
            }
        }
    }
}
