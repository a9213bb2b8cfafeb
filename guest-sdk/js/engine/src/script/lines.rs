//! Maps positions in the code that QuickJS runs to lines of the source files.

use base64ct::{Base64, Encoding};
use serde::{Deserialize, Serialize};
use swc_sourcemap::SourceMap;

const INLINE_MAP: &str = "\n//# sourceMappingURL=data:application/json";

/// The lines of a script.
#[derive(Serialize, Deserialize)]
pub(crate) enum Lines {
    /// The code is the source file with this name.
    Unchanged(String),
    /// The code was generated. `starts` is sorted.
    Mapped { files: Vec<String>, starts: Vec<LineStart> },
}

/// A position in the generated code at which a new source line begins. Lines and columns count from 0.
#[derive(Serialize, Deserialize)]
pub(crate) struct LineStart {
    generated: (u32, u32),
    file: u32,
    line: u32,
}

impl Lines {
    /// Reads a source map. Returns `None` if it is malformed.
    pub(super) fn from_source_map(json: &[u8]) -> Option<Self> {
        let map = SourceMap::from_slice(json).ok()?;
        let mut starts: Vec<LineStart> = Vec::new();
        for token in map.tokens() {
            let file = token.get_src_id();
            let line = token.get_src_line();
            if starts.last().is_none_or(|last| last.file != file || last.line != line) {
                starts.push(LineStart { generated: token.get_dst(), file, line });
            }
        }
        Some(Self::Mapped { files: map.sources().map(ToString::to_string).collect(), starts })
    }

    /// Removes the inline source map from the last line of `code`, if it has one, and reads it.
    pub(super) fn take_inline(code: &mut String) -> Option<Self> {
        let start = code.rfind(INLINE_MAP)?;
        let (_, encoded) = code[start..].trim_end().split_once(";base64,")?;
        let lines = Self::from_source_map(&Base64::decode_vec(encoded).ok()?)?;
        code.truncate(start);
        Some(lines)
    }

    /// Returns the source of a position as `file:line`. Lines and columns count from 1.
    pub(crate) fn locate(&self, line: u32, column: u32) -> Option<String> {
        let position = (line.checked_sub(1)?, column.saturating_sub(1));
        match self {
            Self::Unchanged(file) => Some(format!("{file}:{line}")),
            Self::Mapped { files, starts } => {
                let mut index = starts.partition_point(|start| start.generated <= position);
                // Indentation belongs to the code that follows it.
                let is_indentation = starts.get(index).is_some_and(|next| next.generated.0 == position.0)
                    && starts[..index].last().is_none_or(|last| last.generated.0 < position.0);
                if !is_indentation {
                    index = index.checked_sub(1)?;
                }
                let start = &starts[index];
                Some(format!("{}:{}", files.get(start.file as usize)?, start.line + 1))
            }
        }
    }
}
