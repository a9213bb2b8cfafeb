//! Keeps the size of a job's row constant on SQLite, from its insertion to the completion of its first attempt.
//!
//! SQLite overwrites a row of unchanged size in place, and writes only the pages that differ. Any other update rewrites
//! the whole payload, and may split a page. So a row starts with padding, which shrinks as other columns grow. When the
//! padding is used up or a size is estimated wrongly, the update is merely slower.
//!
//! The sizes come from <https://www.sqlite.org/fileformat2.html#record_format>: a timestamp takes 6 bytes, and a string
//! of more than 57 bytes takes an extra byte in the header.

/// The bytes that a column needs for `$text`, beyond those for NULL.
macro_rules! text_size {
    ($text:literal) => {
        concat!("(octet_length(", $text, ") + (octet_length(", $text, ") > 57))")
    };
}
pub(crate) use text_size;

/// The assignment that makes room for `$bytes` more bytes in other columns. If that frees the padding's own extra byte,
/// one space fewer is removed.
macro_rules! make_room {
    ($($bytes:expr),+) => {
        concat!(
            "padding = substr(padding, 1 + (", $($bytes,)+ ")",
            " - (octet_length(padding) > 57 AND octet_length(padding) - (", $($bytes,)+ ") < 57))"
        )
    };
}
pub(crate) use make_room;
