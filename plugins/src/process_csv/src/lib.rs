//! The `process_csv` handler, which totals a CSV file of sales.
//!
//! `{"path": "sales.csv", "format": "monthly"}` reads a file in `/data`, the directory that jobq.toml grants. The crate
//! `sales` reads the file, and docs/reference/plugins.md lists the options.

mod payload;
mod summary;

use std::fs::File;

use jobq_guest::{Context, Result, log};
use sales::Failure;

use crate::payload::Payload;
use crate::summary::{Summary, summarize};

jobq_guest::handler!(process);

fn process(payload: Payload, ctx: &Context) -> Result<Summary> {
    let path = payload.path.as_str();
    let read = |file: &File, size| {
        log::info!("{path}: {size} bytes to read");
        summarize(file, size, &payload, ctx)
    };
    let summary = payload.path.read(read).map_err(job_error)?;

    let all = &summary.totals.all;
    ctx.progress(100, format!("{} rows", all.rows));
    log::info!("{path}: {} rows, total {}", all.rows, all.total);
    Ok(summary)
}

fn job_error(failure: Failure) -> jobq_guest::Error {
    match failure {
        Failure::Retry(message) => jobq_guest::retry(message),
        Failure::Fatal(message) => jobq_guest::fatal(message),
    }
}

#[cfg(test)]
mod tests {
    use jobq_guest::Error;
    use jobq_guest::testing::Fake;

    use super::*;

    #[test]
    fn a_bad_payload_is_fatal_and_says_why() {
        for (json, message) in [
            ("", "bad payload: EOF while parsing a value at line 1 column 0"),
            (r#"{"format": "monthly"}"#, "bad payload: missing field `path` at line 1 column 21"),
            (r#"{"path": "a.csv"}"#, "bad payload: missing field `format` at line 1 column 17"),
            (
                r#"{"path": "a.csv", "format": "weekly"}"#,
                "bad payload at `format`: unknown variant `weekly`, expected `monthly` or `category` at line 1 column 36",
            ),
            (
                r#"{"path": "../a.csv", "format": "monthly"}"#,
                r#"bad payload at `path`: "../a.csv" is outside /data at line 1 column 19"#,
            ),
        ] {
            assert_eq!(Fake::new().run(process, json), Err(Error::Fatal(message.into())));
        }
    }

    #[test]
    fn no_field_is_ignored() {
        for (field, expected) in [
            (r#""seperator": ";""#, "unknown field `seperator`, expected one of `path`, `format`, `delimiter`"),
            (r#""format": "category""#, "duplicate field `format`"),
            (r#""columns": {"price": "Price"}"#, "at `columns.price`: unknown field"),
        ] {
            let result = Fake::new().run(process, &format!(r#"{{"path": "a.csv", "format": "monthly", {field}}}"#));
            assert!(matches!(&result, Err(Error::Fatal(message)) if message.contains(expected)), "{result:?}");
        }
    }

    #[test]
    fn a_type_without_the_directory_is_told_how_to_get_it() {
        let answer = Fake::new().run(process, r#"{"path": "sales.csv", "format": "monthly"}"#);
        let Err(Error::Retry(message)) = answer else { panic!("{answer:?}") };
        assert!(
            message.starts_with("this job type has no directory /data; grant it in jobq.toml with dirs = "),
            "{message}"
        );
    }
}
