//! Adds up a CSV file of sales. Shared by `process_csv` and `generate_report`.
//!
//! [`Options`] describes the file, and nothing is inferred from its content. The first line that doesn't fit the
//! description is an error, so a total never leaves out or misreads a row. The file is streamed, and may be larger than
//! memory. Start reading at [`add_up`].

#![warn(missing_docs)]

mod add_up;
mod amount;
mod date;
mod failure;
mod granted;
mod header;
mod number;
mod options;
mod records;
mod sale;
mod totals;

pub use add_up::add_up;
pub use amount::Amount;
pub use date::Month;
pub use failure::Failure;
pub use granted::{Granted, ROOT};
pub use options::{ColumnNames, DecimalSeparator, Delimiter, Encoding, Options};
pub use totals::{By, Categories, Groups, MonthTotal, Total, Totals};
