//! SQL statements. Debug builds register each one, so that tests can check that it is valid and gets executed.

/// The text of an SQL statement, written as if the queue were named `jobs`. The real name is substituted when the
/// statement is prepared. Create one with [`sql!`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sql(pub(crate) &'static str);

/// Concatenates literals into a [`Sql`]. Debug builds also add it to the list of statements that the tests check.
macro_rules! sql {
    ($($text:expr),+ $(,)?) => {{
        const TEXT: &str = concat!($($text),+);
        #[cfg(debug_assertions)]
        inventory::submit!($crate::statements::Statement { file: file!(), line: line!(), source: TEXT });
        $crate::sql::Sql(TEXT)
    }};
}
pub(crate) use sql;

impl Sql {
    /// Returns the statement's cache key: the address and length of its text, which are cheaper to compare than the
    /// text.
    pub(crate) fn key(self) -> (usize, usize) {
        (self.0.as_ptr().addr(), self.0.len())
    }
}
