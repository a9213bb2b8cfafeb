//! Totals by month and category, which are serialized into the result.

use std::collections::BTreeMap;

use crate::amount::Amount;
use crate::date::Month;
use crate::failure::excerpt;
use crate::sale::Sale;

/// The limit on groups, which keeps their JSON within the default limit of a result, 1 MiB.
const MAX_GROUPS: usize = 5_000;

/// How spreadsheets label a row of totals, in lower case and without spaces or punctuation.
const TOTAL_LABELS: [&str; 10] =
    ["total", "totals", "subtotal", "grandtotal", "totale", "totaal", "sum", "summe", "gesamt", "gesamtsumme"];

/// The sums of a file; their JSON is sorted by month and category.
#[derive(Debug, serde::Serialize)]
pub struct Totals {
    /// The sum of all rows.
    #[serde(flatten)]
    pub all: Total,
    /// The sum of each group.
    #[serde(flatten)]
    pub groups: Groups,
    #[serde(skip)]
    group_count: usize,
    /// The sum of the amounts without their signs. While this sum is exact, so is the sum of any of the rows.
    #[serde(skip)]
    magnitude: Amount,
}

/// The sum of some rows.
#[derive(Debug, Default, serde::Serialize)]
pub struct Total {
    /// The number of rows.
    pub rows: u64,
    /// The sum of their amounts.
    pub total: Amount,
    /// The sum of their quantities, or `None` if the file has no such column.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quantity: Option<i64>,
}

/// How rows are grouped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum By {
    /// By month, and within each month by category.
    Month,
    /// By category only.
    Category,
}

/// The sums of the groups that [`By`] selects.
#[derive(Debug, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Groups {
    /// By month, and within each month by category.
    Months(BTreeMap<Month, MonthTotal>),
    /// By category only.
    Categories(Categories),
}

/// The sums of a month.
#[derive(Debug, Default, serde::Serialize)]
pub struct MonthTotal {
    /// The sum of all rows of the month.
    #[serde(flatten)]
    pub all: Total,
    /// The sum of each category in the month.
    pub categories: Categories,
}

/// Sums by category.
pub type Categories = BTreeMap<String, Total>;

impl Totals {
    pub(crate) fn new(by: By) -> Totals {
        let groups = match by {
            By::Month => Groups::Months(BTreeMap::new()),
            By::Category => Groups::Categories(BTreeMap::new()),
        };
        Totals { all: Total::default(), groups, group_count: 0, magnitude: Amount::default() }
    }

    pub(crate) fn add(&mut self, sale: &Sale<'_>) -> Result<(), String> {
        // A row of totals usually has no date and is refused for that. With a date, it would double the total.
        if is_row_of_totals(sale, self.all.total) {
            let category = excerpt(&sale.category, 40);
            return Err(format!("{category} looks like a row of totals; remove the row, or rename the category"));
        }
        let Some(magnitude) = self.magnitude.add_magnitude(sale.amount) else {
            return Err(format!("adding `{}` makes the total longer than 28 digits; round the amounts", sale.amount));
        };
        self.magnitude = magnitude;
        self.all.add(sale);

        let categories = match &mut self.groups {
            Groups::Months(months) => {
                let month = months.entry(sale.month).or_default();
                month.all.add(sale);
                &mut month.categories
            }
            Groups::Categories(categories) => categories,
        };
        if let Some(total) = categories.get_mut(sale.category.as_ref()) {
            total.add(sale);
            return Ok(());
        }
        if self.group_count == MAX_GROUPS {
            return Err(format!("makes more than {MAX_GROUPS} groups; set `columns` to use another category"));
        }
        self.group_count += 1;
        categories.entry(sale.category.to_string()).or_default().add(sale);
        Ok(())
    }
}

/// Returns whether the category is a label such as `Grand Total`, or whether it starts with one, as `Total EUR` does, and
/// the amount is the total of the rows above.
fn is_row_of_totals(sale: &Sale<'_>, total_above: Amount) -> bool {
    let category = sale.category.to_lowercase();
    let words: Vec<&str> = category.split(|c: char| !c.is_alphanumeric()).collect();
    let first_words_are_label = |count: usize| TOTAL_LABELS.contains(&words[..count].concat().as_str());
    if sale.amount == total_above {
        (1..=words.len()).any(first_words_are_label)
    } else {
        first_words_are_label(words.len())
    }
}

impl Total {
    fn add(&mut self, sale: &Sale<'_>) {
        self.rows += 1;
        self.total += sale.amount;
        if let Some(quantity) = sale.quantity {
            *self.quantity.get_or_insert(0) += i64::from(quantity);
        }
    }
}
