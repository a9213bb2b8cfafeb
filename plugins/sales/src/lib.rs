//! Adds up a CSV file of sales, as spreadsheets, banks and shops export it. Shared by `process_csv` and `generate_report`.
//!
//! The file is streamed, never held in memory. Whatever [`Options`] leaves open is inferred from the whole file, and a value
//! that remains ambiguous is an error. Start at [`Granted::open`] and [`add_up`].

#![warn(missing_docs)]

mod add_up;
mod amount;
mod bad_lines;
mod candidates;
mod date;
mod encoding;
mod failure;
mod granted;
mod header;
mod lines;
mod number;
mod options;
mod records;
mod sales;
mod totals;
mod western;

pub use add_up::{Progress, add_up};
pub use amount::Amount;
pub use date::{DateFormat, Month};
pub use encoding::Encoding;
pub use failure::Failure;
pub use granted::{Granted, ROOT};
pub use number::DecimalSeparator;
pub use options::{ColumnNames, Delimiter, Options};
pub use totals::{By, Categories, Groups, MonthTotal, Total, Totals};
