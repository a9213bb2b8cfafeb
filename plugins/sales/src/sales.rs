//! Turns the records below the header into sales, and checks that they are consistent with each other.

use std::io::Read;

use encoding_rs::WINDOWS_1252;

use crate::amount::Amount;
use crate::candidates::Candidates;
use crate::date::{DateFormat, Month};
use crate::encoding::EXAMPLES;
use crate::failure::{Failure, excerpt};
use crate::header::{Header, SWALLOWED_ROWS};
use crate::number::{DecimalSeparator, Number};
use crate::options::Options;
use crate::records::{Record, Records};
use crate::western;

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
    /// Whether the file is read as Windows-1252 only because it isn't Unicode.
    is_encoding_assumed: bool,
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
    /// The sum of the amounts so far.
    sum: Amount,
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
        let is_encoding_assumed = options.encoding.is_none() && header.encoding.base == WINDOWS_1252;
        Ok(SaleParser {
            header,
            is_encoding_assumed,
            dates,
            numbers,
            width: None,
            symbol: None,
            currency: None,
            decimals: (0, u32::MAX),
            sum: Amount::default(),
        })
    }

    /// The error names the first problem of the row.
    pub(crate) fn parse<'r>(&mut self, record: &'r Record) -> Result<Sale<'r>, String> {
        self.check_shape(record)?;
        let columns = &self.header.columns;
        let month = field(record, columns.date, "date", |text| self.dates.month(text))?;
        let category = field(record, columns.category, "category", |text| self.category(text))?;
        let amount = field(record, columns.amount, "amount", |text| self.amount(text, record))?;
        let quantity = columns.quantity.map(|index| field(record, index, "quantity", |text| self.quantity(text)));
        let quantity = quantity.transpose()?;
        if let Some(index) = columns.currency {
            field(record, index, "currency", |text| {
                check_currency(&mut self.currency, text).map_err(|problem| problem + &opt_out("currency"))
            })?;
        }
        if amount == self.sum && is_label_of_total(category) {
            return Err("is the total of the rows above, which would count twice; remove it".into());
        }
        self.sum += amount;
        Ok(Sale { month, category, amount, quantity })
    }

    fn check_shape(&mut self, record: &Record) -> Result<(), String> {
        let (header, count) = (self.header, record.len());
        if record.last_line > record.line && header.sales_in_source(record) > 1 {
            return Err(SWALLOWED_ROWS.into());
        }
        // Some exports end only the header, or only the rows, with a delimiter. An unquoted `12,50` looks the same.
        let (amount, next) = (record.field(header.columns.amount), record.field(header.columns.amount + 1));
        let is_digit = |c: char| c.is_ascii_digit();
        let may_be_split = header.delimiter.0 == b','
            && next.starts_with(is_digit)
            && amount.ends_with(is_digit)
            && !amount.contains(['.', ',']);
        let is_padded = || {
            count >= header.named_len() && record.fields().skip(header.named_len()).all(str::is_empty) && !may_be_split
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
        if may_be_split && !header.is_named(header.columns.amount + 1) {
            return Err(
                "has digits in the unnamed column after the amount; quote the amount, or name the column".into()
            );
        }
        self.width = Some(count);
        Ok(())
    }

    fn category<'r>(&self, text: &'r str) -> Result<&'r str, String> {
        match text.len() {
            0 => Err("is empty; fill it in, or choose another column with `columns`".into()),
            _ if self.is_encoding_assumed && !western::is_plausible(text) => {
                Err(format!("may be misread, because the file is not UTF-8; set `encoding`, {EXAMPLES}"))
            }
            1..=MAX_CATEGORY => Ok(text),
            _ => Err(format!("is longer than {MAX_CATEGORY} bytes; choose another column with `columns`")),
        }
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

fn is_label_of_total(category: &str) -> bool {
    let labels = ["total", "totals", "subtotal", "totale", "totaal", "sum", "summe", "gesamt"];
    category.split([' ', ':']).any(|word| labels.iter().any(|label| word.eq_ignore_ascii_case(label)))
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
