//! Makes the names of a guest's functions readable, for backtraces and profiles.

use std::io::{Cursor, Write as _};

use super::offsets;

/// The maximum length of a function's name, in bytes. Generic Rust and C++ names can be very long.
const MAX_NAME: usize = 200;

/// Mangled names with more bytes than this aren't demangled.
const MAX_MANGLED: usize = 4 << 10;

/// Demangles a Rust name and removes its hashes.
///
/// C++ names are left alone. Linkers demangle them already, and a hostile C++ name can expand exponentially.
pub(crate) fn readable(name: &str) -> String {
    if let Some((shown, _)) = offsets::split(name) {
        return on_one_line(shown);
    }
    let mangled = if name.len() > MAX_MANGLED { "" } else { name };
    match rustc_demangle::try_demangle(mangled) {
        Ok(name) => {
            // With backreferences, even a short name can take minutes to demangle. Stop when the buffer is full.
            let mut start = Cursor::new([0; MAX_NAME]);
            _ = write!(start, "{name:#}");
            let text = start.get_ref()[..start.position() as usize].utf8_chunks().next();
            on_one_line(text.map_or("", |text| text.valid()))
        }
        Err(_) => on_one_line(&without_hashes(&name[..name.floor_char_boundary(MAX_MANGLED)])),
    }
}

/// Truncates `text` to `MAX_NAME` bytes, and replaces its control characters with spaces.
pub(crate) fn on_one_line(text: &str) -> String {
    let text = &text[..text.floor_char_boundary(MAX_NAME)];
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect()
}

/// Removes the hashes that linkers leave in Rust names: `std[28cb60d72c1bce67]::process::abort`.
fn without_hashes(name: &str) -> String {
    let is_hash = |text: &str| text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let name = match name.rsplit_once("::h") {
        Some((path, hash)) if is_hash(hash) => path,
        _ => name,
    };
    let mut parts = name.split('[');
    let mut readable = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.split_once(']') {
            Some((hash, rest)) if is_hash(hash) => readable.push_str(rest),
            _ => readable.extend(["[", part]),
        }
    }
    readable
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_shown_without_hashes() {
        for (name, expected) in [
            ("std[28cb60d72c1bce67]::process::abort", "std::process::abort"),
            ("panic::inner_step::hb43b080f42c76be1", "panic::inner_step"),
            ("alloc::slice::<impl [T]>::h", "alloc::slice::<impl [T]>::h"),
            ("main.handle", "main.handle"),
            ("_ZN5panic10inner_step17hb43b080f42c76be1E", "panic::inner_step"),
            ("_ZN3foo3barEv", "_ZN3foo3barEv"),
            ("a\n  at forged", "a   at forged"),
        ] {
            assert_eq!(readable(name), expected);
        }
    }
}
