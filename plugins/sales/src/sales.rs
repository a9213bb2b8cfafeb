//! Turns the records below the header into sales, and checks that they are consistent with each other.

use std::io::Read;

use crate::amount::Amount;
use crate::candidates::Candidates;
use crate::date::{DateFormat, Month};
use crate::failure::{Failure, excerpt};
use crate::header::Header;
use crate::number::{DecimalSeparator, Number};
use crate::options::Options;
use crate::records::{Record, Records};

const MAX_CATEGORY: usize = 100;

/// One row of the file.
pub(crate) struct Sale<'a> {
    pub(crate) month: Month,
    pub(crate) category: &'a str,
    pub(crate) amount: Amount,
    /// `None` if the file has no such column.
    pub(crate) quantity: Option<i32>,
}

pub(crate) struct SaleParser<'a> {
    header: &'a Header,
    dates: Candidates<DateFormat>,
    numbers: Candidates<DecimalSeparator>,
    /// The number of fields of the first valid row.
    width: Option<usize>,
    /// The first currency next to an amount.
    symbol: Option<String>,
    /// The first value of the currency column.
    currency: Option<String>,
    /// The number of amounts so far, and the fewest decimals that any of them had.
    decimals: (u64, u32),
}

impl<'a> SaleParser<'a> {
    /// Reads as many records as it takes to settle the formats of dates and numbers.
    pub(crate) fn infer(
        header: &'a Header,
        mut records: Records<impl Read>,
        options: &Options,
    ) -> Result<Self, Failure> {
        let mut dates = Candidates::dates(options.date_format.clone());
        let mut numbers = Candidates::numbers(options.decimal_separator);
        let (columns, mut record) = (&header.columns, Record::default());
        while (dates.settled().is_none() || numbers.settled().is_none()) && records.read(&mut record)? {
            dates.narrow(record.field(columns.date));
            let indexes = [Some(columns.amount), columns.quantity].into_iter().flatten();
            for number in indexes.filter_map(|index| Number::split(record.field(index))) {
                numbers.narrow(number.digits);
            }
        }
        Ok(SaleParser { header, dates, numbers, width: None, symbol: None, currency: None, decimals: (0, u32::MAX) })
    }

    /// The error names the first problem of the row.
    pub(crate) fn parse<'r>(&mut self, record: &'r Record) -> Result<Sale<'r>, String> {
        self.check_shape(record)?;
        let columns = &self.header.columns;
        let month = field(record, columns.date, "date", |text| self.dates.month(text))?;
        let category = field(record, columns.category, "category", category)?;
        let amount = field(record, columns.amount, "amount", |text| self.amount(text, record))?;
        let quantity = columns.quantity.map(|index| field(record, index, "quantity", |text| self.quantity(text)));
        let quantity = quantity.transpose()?;
        if let Some(index) = columns.currency {
            field(record, index, "currency", |text| {
                check_currency(&mut self.currency, text).map_err(|problem| problem + &opt_out("currency"))
            })?;
        }
        Ok(Sale { month, category, amount, quantity })
    }

    fn check_shape(&mut self, record: &Record) -> Result<(), String> {
        let (header, count) = (self.header, record.len());
        if record.last_line > record.line
            && record.source.lines().filter(|line| header.looks_like_sale(line)).count() > 1
        {
            return Err("has a quoted field that contains other rows; close its quote".into());
        }
        // Some exports end only the header, or only the rows, with a delimiter. An unquoted `12,50` looks the same.
        let may_be_split = || {
            let (amount, next) = (record.field(header.columns.amount), record.field(header.columns.amount + 1));
            let is_digit = |c: char| c.is_ascii_digit();
            amount.ends_with(is_digit) && !amount.contains(['.', ',']) && next.starts_with(is_digit)
        };
        let is_padded = || {
            count >= header.named_len()
                && record.fields().skip(header.named_len()).all(str::is_empty)
                && !may_be_split()
        };
        let (other, expected) = match self.width {
            Some(width) if width != header.len() => ("the first row", width),
            None if count != header.len() && is_padded() => ("the first row", count),
            _ => ("the header", header.len()),
        };
        if count != expected {
            let remedy =
                if count < expected { "it may be truncated" } else { "quote values that contain the delimiter" };
            return Err(format!("has {count} fields, but {other} has {expected}; {remedy}"));
        }
        self.width = Some(count);
        Ok(())
    }

    fn amount(&mut self, text: &str, record: &Record) -> Result<Amount, String> {
        let (value, symbol) = self.numbers.number(text)?;
        check_currency(&mut self.symbol, symbol.unwrap_or_default())?;
        // Google Sheets and Numbers omit the last line break, so its absence alone doesn't indicate truncation.
        let (count, fewest) = self.decimals;
        let ends_file = !record.is_terminated && self.header.columns.amount + 1 == record.len();
        if ends_file && record.source.trim_end().ends_with(text) && count >= 2 && value.scale() < fewest {
            return Err("has fewer decimals than all other amounts and ends the file, which may be truncated; \
                        if it is complete, add a line break"
                .into());
        }
        self.decimals = (count + 1, fewest.min(value.scale()));
        Ok(Amount::new(value).ok_or("is too large")?)
    }

    fn quantity(&self, text: &str) -> Result<i32, String> {
        let problem = match self.numbers.number(text) {
            Ok((value, None)) if value.is_integer() => return i32::try_from(value).map_err(|_| "is too large".into()),
            Ok(_) => "is not a whole number",
            Err(_) if text.is_empty() => "is empty",
            Err(problem) => problem,
        };
        Err(format!("{problem}{}", opt_out("quantity")))
    }
}

/// Parses a field; the error names and quotes it.
fn field<'r, T>(
    record: &'r Record,
    index: usize,
    role: &str,
    parse: impl FnOnce(&'r str) -> Result<T, String>,
) -> Result<T, String> {
    let text = record.field(index);
    parse(text).map_err(|problem| format!("{role} {} {problem}", excerpt(text, 40)))
}

fn category(text: &str) -> Result<&str, String> {
    match text.len() {
        0 => Err("is empty; fill it in, or choose another column with `columns`".into()),
        1..=MAX_CATEGORY => Ok(text),
        _ => Err(format!("is longer than {MAX_CATEGORY} bytes; choose another column with `columns`")),
    }
}

/// Fails if `currency` differs from the `first` one, which it sets.
fn check_currency(first: &mut Option<String>, currency: &str) -> Result<(), String> {
    if currency.is_empty() || first.get_or_insert_with(|| currency.into()).eq_ignore_ascii_case(currency) {
        return Ok(());
    }
    let first = excerpt(first.as_deref().unwrap_or_default(), 40);
    Err(format!("can't be added to earlier amounts in {first}; split the file by currency"))
}

fn opt_out(role: &str) -> String {
    format!(" (to ignore this column, set `columns` to {{\"{role}\": null}})")
}
