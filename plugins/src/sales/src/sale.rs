//! Turns the rows below the header into sales.

use std::borrow::Cow;

use unicode_normalization::UnicodeNormalization;

use crate::amount::Amount;
use crate::date::Month;
use crate::failure::excerpt;
use crate::header::Header;
use crate::number;
use crate::options::Options;

/// The limit on a category, in bytes. Categories are keys of the result, whose size is limited.
const MAX_CATEGORY: usize = 100;

/// One row of the file.
pub(crate) struct Sale<'a> {
    pub(crate) month: Month,
    /// In Unicode's composed form, so that an `é` from macOS equals one from Windows.
    pub(crate) category: Cow<'a, str>,
    pub(crate) amount: Amount,
    /// `None` if the file has no such column.
    pub(crate) quantity: Option<i32>,
}

pub(crate) struct SaleParser<'a> {
    header: Header,
    options: &'a Options,
    /// The currency of the first row, which all other rows must have too.
    currency: Option<String>,
}

impl<'a> SaleParser<'a> {
    pub(crate) fn new(header: Header, options: &'a Options) -> SaleParser<'a> {
        SaleParser { header, options, currency: None }
    }

    pub(crate) fn parse<'r>(&mut self, row: &'r [String]) -> Result<Sale<'r>, String> {
        self.header.check_shape(row)?;
        let invalid =
            |role: &str, index: usize, problem: &str| format!("{role} {} {problem}", excerpt(&row[index], 40));
        let invalid_optional = |role: &str, index: usize, problem: &str| {
            invalid(role, index, &format!("{problem} (to ignore this column, set `columns` to {{\"{role}\": null}})"))
        };

        let index = self.header.date;
        let date_format = self.options.date_format.as_deref().unwrap_or("%Y-%m-%d");
        let Some(month) = Month::parse(&row[index], date_format) else {
            let problem = format!("is not a date in the format {date_format:?}; set `date_format`, or remove the row");
            return Err(invalid("date", index, &problem));
        };

        let index = self.header.category;
        let category = &row[index];
        if category.is_empty() || category.len() > MAX_CATEGORY {
            let problem = format!("must have 1 to {MAX_CATEGORY} bytes; correct it, or set `columns`");
            return Err(invalid("category", index, &problem));
        }

        let index = self.header.amount;
        let amount = number::amount(&row[index], self.options).map_err(|problem| invalid("amount", index, problem))?;

        let mut quantity = None;
        if let Some(index) = self.header.quantity {
            let parsed = number::quantity(&row[index], self.options);
            quantity = Some(parsed.map_err(|problem| invalid_optional("quantity", index, problem))?);
        }

        if let Some(index) = self.header.currency {
            let first = self.currency.get_or_insert_with(|| row[index].clone());
            if !first.eq_ignore_ascii_case(&row[index]) {
                let problem = format!("differs from {} above; split the file by currency", excerpt(first, 40));
                return Err(invalid_optional("currency", index, &problem));
            }
        }
        let category = if category.is_ascii() { category.into() } else { category.nfc().collect() };
        Ok(Sale { month, category, amount, quantity })
    }
}
