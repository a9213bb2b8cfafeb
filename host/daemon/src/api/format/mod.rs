//! How values are parsed from user input, and written as text or JSON.

pub mod cell;
pub mod enums;
pub mod instant;
pub mod parse;
pub mod when;
