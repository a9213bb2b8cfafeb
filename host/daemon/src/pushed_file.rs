//! How a plugin file is stored in the queue, whose table has a name and a content for each plugin, but no extension.
//!
//! WebAssembly is stored as it is. A script follows a header with its extension. The stored digest is that of the file
//! alone, so a daemon that is too old to run scripts finds the content damaged, and keeps the file that it has.

use jobq_sandbox::plugins::{WASM, extensions};

/// A plugin file without its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PushedFile<'a> {
    /// The file's extension, without the dot.
    pub extension: &'static str,
    /// The file's content.
    pub bytes: &'a [u8],
}

impl<'a> PushedFile<'a> {
    /// Reads the result of [`encode`](Self::encode).
    pub fn decode(stored: &'a [u8]) -> Self {
        let script = |extension| Some(Self { extension, bytes: stored.strip_prefix(header(extension).as_bytes())? });
        extensions().find_map(script).unwrap_or(Self { extension: WASM, bytes: stored })
    }

    /// Returns the content to store in the queue.
    pub fn encode(self) -> Vec<u8> {
        if self.extension == WASM {
            return self.bytes.to_vec();
        }
        [header(self.extension).as_bytes(), self.bytes].concat()
    }
}

fn header(extension: &str) -> String {
    format!("\0jobq script .{extension}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_keeps_its_extension_and_webassembly_is_stored_unchanged() {
        for extension in extensions() {
            let file = PushedFile { extension, bytes: b"content" };
            let stored = file.encode();
            assert_eq!(PushedFile::decode(&stored), file);
            assert_eq!(stored == b"content", extension == "wasm");
        }
    }
}
