//! Reads and decodes the text files that users provide, within a limit on their size.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use encoding_rs::UTF_8;
use rustix::fs::OFlags;

const MIB: usize = 1 << 20;

/// A system's whole bundle of certificate authorities has about 200 kB.
const MAX_PEM_BYTES: usize = 4 * MIB;

/// Reads a file of certificates or keys. The comments between them may be in any encoding.
///
/// # Errors
///
/// Fails like [`TextFile::read`].
pub fn read_pem(path: &Path) -> io::Result<String> {
    TextFile::read(path, MAX_PEM_BYTES).map(TextFile::into_lossy_text)
}

/// The content of a file in UTF-8, or in UTF-16 with a byte order mark.
#[derive(Clone, PartialEq, Eq)]
pub struct TextFile {
    lossy: String,
    has_invalid_bytes: bool,
    is_utf16: bool,
}

impl TextFile {
    /// Reads a regular file. It never waits for a writer, and can be repeated.
    ///
    /// # Errors
    ///
    /// Fails like [`read_from`](Self::read_from), or if the file is of another kind, such as a pipe.
    pub fn read(path: &Path, max_bytes: usize) -> io::Result<Self> {
        // Without `O_NONBLOCK`, opening a named pipe that has no writer would block.
        let flags = OFlags::NONBLOCK.bits().cast_signed();
        let file = File::options().read(true).custom_flags(flags).open(path)?;
        if !file.metadata()?.is_file() {
            return Err(io::Error::new(ErrorKind::InvalidInput, "it is not a regular file"));
        }
        Self::read_from(file, max_bytes)
    }

    /// Reads a file of any kind to its end.
    ///
    /// # Errors
    ///
    /// Fails with [`ErrorKind::FileTooLarge`] if it has more than `max_bytes`. A regular file is then not read at all,
    /// and a pipe only up to the limit.
    pub fn read_from(file: File, max_bytes: usize) -> io::Result<Self> {
        if file.metadata()?.len() > max_bytes as u64 {
            return Err(too_large(max_bytes));
        }
        let mut bytes = Vec::new();
        (&file).take(max_bytes as u64).read_to_end(&mut bytes)?;
        if bytes.len() == max_bytes && (&file).read(&mut [0])? > 0 {
            return Err(too_large(max_bytes));
        }

        let (text, encoding, has_invalid_bytes) = UTF_8.decode(&bytes);
        Ok(Self { lossy: text.into_owned(), has_invalid_bytes, is_utf16: encoding != UTF_8 })
    }

    /// Returns whether the file is in UTF-16, so that UTF-8 can't be appended to it.
    pub const fn is_utf16(&self) -> bool {
        self.is_utf16
    }

    /// Returns whether some bytes couldn't be decoded.
    pub const fn has_invalid_bytes(&self) -> bool {
        self.has_invalid_bytes
    }

    /// Returns the text without its byte order mark, and with U+FFFD in place of invalid bytes.
    pub fn lossy_text(&self) -> &str {
        &self.lossy
    }

    /// Like [`lossy_text`](Self::lossy_text), but takes the text.
    pub fn into_lossy_text(self) -> String {
        self.lossy
    }

    /// Returns the text.
    ///
    /// # Errors
    ///
    /// Fails with the line of the first invalid byte or NUL.
    pub fn into_text(self) -> io::Result<String> {
        let Some(offset) = self.first_invalid() else { return Ok(self.lossy) };
        let line = self.lossy[..offset].matches('\n').count() + 1;
        Err(io::Error::new(ErrorKind::InvalidData, format!("line {line} is not UTF-8 text; save the file as UTF-8")))
    }

    /// Returns the offset in the lossy text of the first invalid byte or NUL. No format that jobq reads allows a NUL,
    /// and they are what UTF-16 without a byte order mark decodes to.
    pub fn first_invalid(&self) -> Option<usize> {
        if self.has_invalid_bytes {
            self.lossy.find(['\0', char::REPLACEMENT_CHARACTER])
        } else {
            self.lossy.find('\0')
        }
    }
}

fn too_large(max_bytes: usize) -> io::Error {
    let limit =
        if max_bytes.is_multiple_of(MIB) { format!("{} MiB", max_bytes / MIB) } else { format!("{max_bytes} bytes") };
    io::Error::new(ErrorKind::FileTooLarge, format!("it is larger than {limit}"))
}
