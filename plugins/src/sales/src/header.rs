//! Finds the columns in the first record of a file.

use crate::failure::excerpt;
use crate::options::{ColumnNames, OptionalColumn};

/// The indexes of the columns that are used, and the shape that every row must have.
pub(crate) struct Header {
    pub(crate) date: usize,
    pub(crate) category: usize,
    pub(crate) amount: usize,
    pub(crate) quantity: Option<usize>,
    pub(crate) currency: Option<usize>,
    width: usize,
    /// The number of fields up to the last one that has a name.
    named_width: usize,
}

impl Header {
    pub(crate) fn parse(fields: &[String], names: &ColumnNames) -> Result<Header, String> {
        let required = |role: &str, name: Option<&str>| {
            let name = name.unwrap_or(role);
            position(fields, name)?.ok_or_else(|| missing(fields, role, name))
        };
        let optional = |role: &str, column: &OptionalColumn| match column {
            OptionalColumn::IfPresent => position(fields, role),
            OptionalColumn::Unused => Ok(None),
            OptionalColumn::Named(name) => required(role, Some(name)).map(Some),
        };
        Ok(Header {
            date: required("date", names.date.as_deref())?,
            category: required("category", names.category.as_deref())?,
            amount: required("amount", names.amount.as_deref())?,
            quantity: optional("quantity", &names.quantity)?,
            currency: optional("currency", &names.currency)?,
            width: fields.len(),
            named_width: fields.iter().rposition(|name| !name.is_empty()).map_or(0, |last| last + 1),
        })
    }

    /// Refuses a row whose values may be in the wrong columns, as they are after an unquoted `12,50`.
    pub(crate) fn check_shape(&self, row: &[String]) -> Result<(), String> {
        let problem = if row.len() != self.width {
            format!("has {} fields, but the header has {}", row.len(), self.width)
        } else if row[self.named_width..].iter().any(|field| !field.is_empty()) {
            "has a value after the last named column".into()
        } else {
            return Ok(());
        };
        Err(format!("{problem}: {}; correct the row, and quote values that contain the `delimiter`", list(row)))
    }
}

/// Finds the column with this name, ignoring case.
fn position(fields: &[String], name: &str) -> Result<Option<usize>, String> {
    let wanted = name.trim().to_lowercase();
    let mut found = None;
    for (index, field) in fields.iter().enumerate() {
        if !field.is_empty() && field.to_lowercase() == wanted {
            if found.is_some() {
                return Err(format!("the header names `{name}` more than once; rename one of these columns"));
            }
            found = Some(index);
        }
    }
    Ok(found)
}

fn missing(fields: &[String], role: &str, name: &str) -> String {
    format!(
        "the header has no column `{name}`, only {}; remove any lines above the header, \
         or set `delimiter` or `columns`, such as {{\"{role}\": \"NAME\"}}",
        list(fields)
    )
}

fn list(fields: &[String]) -> String {
    excerpt(&fields.join("`, `"), 500)
}
