//! Finds the header of a file, and with it the delimiter and the columns.

use std::io::{Read, Seek};

use crate::candidates::Candidates;
use crate::date::DateFormat;
use crate::encoding::{self, Encoding};
use crate::failure::{Failure, excerpt};
use crate::lines::Lines;
use crate::options::{ColumnNames, Delimiter, OptionalColumn, Options};
use crate::records::{Record, Records};

const DELIMITERS: [Delimiter; 4] = [Delimiter(b','), Delimiter(b';'), Delimiter(b'\t'), Delimiter(b'|')];

/// How many records may precede the header, such as a title or the details of a bank account.
const MAX_PREAMBLE: usize = 50;

pub(crate) const SWALLOWED_ROWS: &str = "has a quoted field that contains other rows; close its quote";

pub(crate) struct Header {
    pub(crate) encoding: Encoding,
    pub(crate) delimiter: Delimiter,
    record: Record,
    pub(crate) columns: Columns,
    dates: Candidates<DateFormat>,
}

/// The indexes of the columns.
pub(crate) struct Columns {
    pub(crate) date: usize,
    pub(crate) category: usize,
    pub(crate) amount: usize,
    pub(crate) quantity: Option<usize>,
    pub(crate) currency: Option<usize>,
}

impl Header {
    /// Tries each delimiter until a record names all required columns.
    pub(crate) fn find(file: &mut (impl Read + Seek), options: &Options) -> Result<Header, Failure> {
        let encoding = encoding::determine(file, options.encoding)?;
        // The failure to report: that of the record that looks most like a header.
        let mut closest = ((0, 0), Failure::Fatal("the file is empty; it needs at least a header".into()));
        let mut consider = |likeness, failure| {
            if likeness > closest.0 {
                closest = (likeness, failure);
            }
        };
        for delimiter in delimiters(file, encoding, options.delimiter)? {
            file.rewind()?;
            let mut records = Records::new(Lines::new(&mut *file, encoding), delimiter);
            let mut preamble = Vec::new();
            while preamble.len() <= MAX_PREAMBLE {
                let mut record = Record::default();
                match records.read(&mut record) {
                    Ok(false) => break,
                    Ok(true) => match Columns::find(&record, &options.columns) {
                        Ok(columns) => {
                            let dates = Candidates::dates(options.date_format.clone());
                            return Header { encoding, delimiter, record, columns, dates }.below(&preamble);
                        }
                        Err(problem) => {
                            consider(likeness(&record, &options.columns), Failure::at(record.line, problem))
                        }
                    },
                    Err(failure @ Failure::Retry(_)) => return Err(failure),
                    // Quotes look broken with the wrong delimiter.
                    Err(failure) => {
                        consider((0, 1), failure);
                        break;
                    }
                }
                preamble.push(record);
            }
        }
        Err(closest.1)
    }

    /// Fails if the preamble or the header itself hides a sale.
    fn below(self, preamble: &[Record]) -> Result<Header, Failure> {
        for record in preamble.iter().chain([&self.record]) {
            if record.last_line > record.line && self.sales_in_source(record) > 0 {
                return Err(Failure::at(record.line, SWALLOWED_ROWS));
            }
            if self.looks_like_sale(&record.fields().collect::<Vec<_>>()) {
                return Err(Failure::at(record.line, "looks like a sale, but is above the header; move or remove it"));
            }
        }
        Ok(self)
    }

    /// Returns the records below the header.
    pub(crate) fn records<R: Read + Seek>(&self, mut file: R) -> Result<Records<R>, Failure> {
        file.rewind()?;
        let mut records = Records::new(Lines::new(file, self.encoding), self.delimiter);
        let mut record = Record::default();
        while record.line < self.record.line && records.read(&mut record)? {}
        Ok(records)
    }

    /// The number of fields.
    pub(crate) fn len(&self) -> usize {
        self.record.len()
    }

    /// The number of fields up to the last one that has a name.
    pub(crate) fn named_len(&self) -> usize {
        self.record.fields().rposition(|name| !name.is_empty()).map_or(0, |last| last + 1)
    }

    /// Whether the column at `index` has a name.
    pub(crate) fn is_named(&self, index: usize) -> bool {
        !self.record.field(index).is_empty()
    }

    /// The number of lines of a record that would look like a sale if it had no quotes.
    pub(crate) fn sales_in_source(&self, record: &Record) -> usize {
        let fields = |line| str::split(line, char::from(self.delimiter.0)).map(|field| field.trim().trim_matches('"'));
        record.source.lines().filter(|line| self.looks_like_sale(&fields(line).collect::<Vec<_>>())).count()
    }

    /// Whether `fields` have a date and a digit where a sale has its date and amount.
    fn looks_like_sale(&self, fields: &[&str]) -> bool {
        fields.len() >= self.named_len()
            && self.dates.fits(fields[self.columns.date])
            && fields[self.columns.amount..].iter().any(|field| field.contains(|c: char| c.is_ascii_digit()))
    }
}

/// The delimiters to try. Excel's convention is to declare one in a first line such as `sep=;`.
fn delimiters(
    file: &mut (impl Read + Seek),
    encoding: Encoding,
    chosen: Option<Delimiter>,
) -> Result<Vec<Delimiter>, Failure> {
    file.rewind()?;
    let mut lines = Lines::new(file, encoding);
    let first = lines.next()?.map_or("", |line| line.text);
    let declared = first.trim_matches('"').strip_prefix("sep=").and_then(|text| text.to_owned().try_into().ok());
    match (declared, chosen) {
        (Some(declared), Some(chosen)) if declared != chosen => {
            Err(Failure::at(1, format!("{} contradicts `delimiter`; remove one of them", excerpt(first, 10))))
        }
        (Some(delimiter), _) | (_, Some(delimiter)) => Ok(vec![delimiter]),
        (None, None) => Ok(DELIMITERS.into()),
    }
}

/// The role and the header name of each required column.
fn required(names: &ColumnNames) -> [(&str, &str); 3] {
    [("date", &names.date), ("category", &names.category), ("amount", &names.amount)]
        .map(|(role, name)| (role, name.as_deref().unwrap_or(role)))
}

fn indexes_of(header: &Record, name: &str) -> Vec<usize> {
    let name = name.trim().to_lowercase();
    (0..header.len()).filter(|index| !name.is_empty() && header.field(*index).to_lowercase() == name).collect()
}

/// How many required columns a record names, and how many of its fields could be names.
fn likeness(record: &Record, names: &ColumnNames) -> (usize, usize) {
    let found = required(names).iter().filter(|(_, name)| !indexes_of(record, name).is_empty()).count();
    (found, record.fields().filter(|field| field.starts_with(char::is_alphabetic)).count().max(1))
}

impl Columns {
    fn find(header: &Record, names: &ColumnNames) -> Result<Columns, String> {
        let find = |role: &str, name: &str| match indexes_of(header, name)[..] {
            [index] => Ok(index),
            [] => Err(format!(
                "the header has no column `{name}`, only {}; set {}`columns`, such as {{\"{role}\": \"NAME\"}}",
                excerpt(&header.fields().collect::<Vec<_>>().join("`, `"), 500),
                if header.len() == 1 { "`delimiter` or " } else { "" },
            )),
            _ => Err(format!("the header names `{name}` more than once; rename the others")),
        };
        let optional = |role: &str, column: &OptionalColumn| match column {
            OptionalColumn::Named(name) => find(role, name).map(Some),
            OptionalColumn::IfPresent if !indexes_of(header, role).is_empty() => find(role, role).map(Some),
            _ => Ok(None),
        };
        let [date, category, amount] = required(names).map(|(role, name)| find(role, name));
        Ok(Columns {
            date: date?,
            category: category?,
            amount: amount?,
            quantity: optional("quantity", &names.quantity)?,
            currency: optional("currency", &names.currency)?,
        })
    }
}
