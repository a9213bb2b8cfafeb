//! The content of a script's file, which its engine reads in parts.

use std::sync::Arc;

/// The most bytes that one read returns.
const MAX_READ: usize = 1 << 20;

/// Cheap to clone. The default is empty, which is what a plugin that isn't a script reads.
#[derive(Clone, Default)]
pub(crate) struct Source(Option<Arc<[u8]>>);

impl Source {
    pub(crate) fn new(content: &[u8]) -> Self {
        Self(Some(content.into()))
    }

    pub(crate) fn size(&self) -> u32 {
        // A plugin file is much smaller than 4 GiB.
        self.content().len() as u32
    }

    pub(crate) fn read(&self, offset: u32, length: u32) -> Vec<u8> {
        let rest = self.content().get(offset as usize..).unwrap_or_default();
        rest[..rest.len().min(length as usize).min(MAX_READ)].to_vec()
    }

    fn content(&self) -> &[u8] {
        self.0.as_deref().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_ends_at_the_end_of_the_file_or_at_its_limit() {
        let source = Source::new(&vec![1; MAX_READ + 10]);
        assert_eq!(source.read(0, u32::MAX).len(), MAX_READ);
        assert_eq!(source.read(source.size() - 3, 5).len(), 3);
        assert!(source.read(u32::MAX, u32::MAX).is_empty());
        assert!(Source::default().read(0, 1).is_empty());
    }
}
