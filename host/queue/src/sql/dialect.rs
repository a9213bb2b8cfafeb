//! Translates a shared statement into one database's dialect.
//!
//! Statements are written for PostgreSQL and a queue named `"jobs"`, with these additions:
//!
//! - `{sqlite: …}` and `{postgres: …}` hold text for one database only, such as an index hint or a row lock.
//!   A statement that ends up empty is skipped.
//! - `{rows: …}` holds one row of a `VALUES` clause. SQLite may repeat it, to insert several elements of a list at
//!   once.
//! - `$now` is the transaction's timestamp.
//!
//! For SQLite, `$1::type` becomes `?1`, `greatest` becomes `max`, and `= ANY ($1)` becomes `= (?1)` because a
//! statement with a [list](super::Value::List) runs once per element.

use std::fmt::Write;

/// The database that a statement is translated for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(not(debug_assertions), expect(unreachable_pub, reason = "only debug builds export it"))]
#[cfg_attr(not(any(feature = "postgres", debug_assertions)), expect(dead_code, reason = "nothing selects PostgreSQL"))]
pub enum Dialect {
    /// SQLite, with `?1` for parameters and no casts.
    Sqlite,
    /// PostgreSQL, in whose syntax shared statements are written.
    Postgres,
}

/// A statement for one database.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Translated {
    pub(crate) text: String,
    /// How many of the caller's parameters the statement uses. Any further parameters are for the other database.
    pub(crate) params: usize,
    /// Whether the statement takes the transaction's timestamp as an extra parameter.
    pub(crate) uses_now: bool,
}

impl Dialect {
    pub(crate) fn translate(self, sql: &str) -> Translated {
        self.translate_for_rows(sql, 1)
    }

    /// Translates `sql`, and repeats its `{rows: …}` fragment `rows` times. The parameters of each copy are numbered
    /// after those of the previous copy, and `$now` becomes the last parameter.
    pub(crate) fn translate_for_rows(self, sql: &str, rows: usize) -> Translated {
        let sql = self.select_fragments(sql);
        let numbers = sql.split('$').skip(1).filter_map(|rest| split_number(rest).0.parse::<usize>().ok());
        let params = numbers.max().unwrap_or(0);

        let now_param = format!("${}::timestamptz", rows * params + 1);
        let mut text = repeat_rows(&sql, rows, params).replace("$now", &now_param);
        if self == Self::Sqlite {
            text = for_sqlite(&text);
        }
        Translated { text: text.trim().to_owned(), params, uses_now: sql.contains("$now") }
    }

    /// Resolves the `{sqlite: …}` and `{postgres: …}` fragments: keeps the text of those for this database, and drops
    /// those for the other database. Any other text in braces stays as it is.
    fn select_fragments(self, mut sql: &str) -> String {
        let mut selected = String::new();
        while let Some((before, after)) = sql.split_once('{') {
            selected += before;
            let (inside, rest) = split_at_closing_brace(after);
            match (inside.split_once(':'), self) {
                (Some(("sqlite", text)), Self::Sqlite) | (Some(("postgres", text)), Self::Postgres) => {
                    selected += &self.select_fragments(text)
                }
                (Some(("sqlite" | "postgres", _)), _) => {}
                _ => _ = write!(selected, "{{{inside}}}"),
            }
            sql = rest;
        }
        selected + sql
    }
}

/// Opens the fragment that [`Dialect::translate_for_rows`] repeats.
pub(crate) const ROWS: &str = "{rows:";

fn repeat_rows(sql: &str, rows: usize, params: usize) -> String {
    let Some((before, rest)) = sql.split_once(ROWS) else { return sql.to_owned() };
    let (row, after) = split_at_closing_brace(rest);
    let copies: Vec<String> = (0..rows).map(|copy| shift_params(row, copy * params)).collect();
    format!("{before}{}{after}", copies.join(","))
}

/// Adds `offset` to the number of each parameter in `sql`.
fn shift_params(sql: &str, offset: usize) -> String {
    let shift = |part: &str| {
        let (digits, rest) = split_number(part);
        match digits.parse::<usize>() {
            Ok(number) => format!("{}{rest}", number + offset),
            Err(_) => part.to_owned(),
        }
    };
    sql.split('$').map(shift).collect::<Vec<_>>().join("$")
}

fn split_at_closing_brace(text: &str) -> (&str, &str) {
    let mut depth = 1;
    for (index, character) in text.char_indices() {
        match character {
            '{' => depth += 1,
            '}' => depth -= 1,
            _ => {}
        }
        if depth == 0 {
            return (&text[..index], &text[index + 1..]);
        }
    }
    (text, "")
}

fn split_number(text: &str) -> (&str, &str) {
    text.split_at(text.find(|character: char| !character.is_ascii_digit()).unwrap_or(text.len()))
}

fn for_sqlite(sql: &str) -> String {
    let mut parts = sql.split('$');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for (number, rest) in parts.map(split_number) {
        let cast = rest.strip_prefix("::").map(|cast| cast.trim_start_matches(|c: char| c.is_ascii_lowercase()));
        text.push(if number.is_empty() { '$' } else { '?' });
        text.extend([number, cast.unwrap_or(rest)]);
    }
    text.replace("= ANY (?", "= (?").replace("greatest(", "max(")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_database_gets_its_own_fragments_and_parameters() {
        let sql = "a = ANY ($1) AND $2::text < $now{sqlite: AND '$.b'}{postgres: AND f($3, '{schema}')} '{jobs}'";
        let sqlite = "a = (?1) AND ?2 < ?3 AND '$.b' '{jobs}'".to_owned();
        assert_eq!(Dialect::Sqlite.translate(sql), Translated { text: sqlite, params: 2, uses_now: true });
        let postgres = "a = ANY ($1) AND $2::text < $4::timestamptz AND f($3, '{schema}') '{jobs}'".to_owned();
        assert_eq!(Dialect::Postgres.translate(sql), Translated { text: postgres, params: 3, uses_now: true });
    }

    #[test]
    fn each_repeated_row_has_its_own_parameters() {
        let sql = "{sqlite:VALUES{rows: ($1, $2 > $now)} END}";
        assert_eq!(Dialect::Sqlite.translate(sql).text, "VALUES (?1, ?2 > ?3) END");
        assert_eq!(Dialect::Sqlite.translate_for_rows(sql, 2).text, "VALUES (?1, ?2 > ?5), (?3, ?4 > ?5) END");
    }

    #[test]
    fn a_statement_for_the_other_database_is_empty() {
        assert_eq!(Dialect::Sqlite.translate(" {postgres: LOCK TABLE t} ").text, "");
    }
}
