//! Reads whole files: exports of real programs, and damaged ones.

#![cfg(test)]

use std::fs;
use std::io::{self, Read};
use std::ops::ControlFlow;

use sales::{By, Failure, Groups, Options, add_up};

const HEADER: &str = "date,category,amount\n";

const QUOTED_NEWLINES: &str = r#"{"allow_quoted_newlines": true}"#;

/// The totals of the sheet that all files in `exports` contain. One of its cells has a line break.
const SHEET: &str = "2026-01 Bücher 1234.50, 2026-01 Café; \"to go\", hot 1000.00, 2026-03 Bücher -19.75";

/// Returns the totals as `MONTH CATEGORY TOTAL`, joined with commas.
fn read(file: impl AsRef<[u8]>, options: &str) -> Result<String, String> {
    let options: Options = serde_json::from_str(options).map_err(|error| error.to_string())?;
    let totals = match add_up(file.as_ref(), &options, By::Month, |_| ControlFlow::Continue(())) {
        Ok(totals) => totals,
        Err(Failure::Fatal(message)) => return Err(message),
        Err(retry) => panic!("{retry:?}"),
    };
    let Groups::Months(months) = totals.groups else { panic!("not grouped by month") };
    let mut groups = Vec::new();
    for (month, totals) in months {
        for (category, total) in totals.categories {
            groups.push(format!("{month} {category} {}", total.total));
        }
    }
    Ok(groups.join(", "))
}

#[track_caller]
fn assert_refused(file: impl AsRef<[u8]>, options: &str, expected: &str) {
    let result = read(file, options);
    assert!(result.as_ref().is_err_and(|message| message.contains(expected)), "expected {expected:?}: {result:?}");
}

fn export(name: &str) -> Vec<u8> {
    fs::read(format!("{}/tests/exports/{name}.csv", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

/// Returns the total of a file that has only this amount.
fn amount(text: &str, options: &str) -> Result<String, String> {
    let totals = read(format!("{HEADER}2026-01-05,A,\"{text}\"\n"), options)?;
    Ok(totals.replace("2026-01 A ", ""))
}

#[test]
fn exports_of_programs_have_the_default_formats() {
    for name in ["python", "sqlite3", "psql", "pandas"] {
        assert_eq!(read(export(name), QUOTED_NEWLINES), Ok(SHEET.into()), "{name}");
    }
}

#[test]
fn other_exports_are_refused_until_options_describe_them() {
    for (name, options) in [
        ("gnumeric", r#""date_format": "%Y/%m/%d""#),
        ("pandas-bom", r#""delimiter": ";" & "decimal_separator": ",""#),
        ("pandas-utf16", r#""delimiter": "\t""#),
        (
            "libreoffice-de-cp1252",
            r#""delimiter": ";" & "encoding": "windows-1252" & "date_format": "%d.%m.%Y"
               & "decimal_separator": "," & "thousands_separator": "." & "currency_symbol": "€""#,
        ),
        (
            "libreoffice-fr-utf16",
            r#""delimiter": "\t" & "date_format": "%d/%m/%Y"
               & "decimal_separator": "," & "thousands_separator": " " & "currency_symbol": "€""#,
        ),
    ] {
        let mut options: Vec<&str> = options.split('&').map(str::trim).collect();
        options.push(r#""allow_quoted_newlines": true"#);
        assert_eq!(read(export(name), &format!("{{{}}}", options.join(","))), Ok(SHEET.into()), "{name}");

        // Without any one of the options, the error names that option.
        for index in 0..options.len() {
            let mut others = options.clone();
            let missing = others.remove(index).split('"').nth(1).unwrap();
            assert_refused(export(name), &format!("{{{}}}", others.join(",")), &format!("`{missing}`"));
        }
    }
}

#[test]
fn unsupported_exports_are_refused() {
    assert_refused(export("gnumeric-cr"), r#"{"delimiter": ";"}"#, "line 1: has a carriage return");
    let options = r#"{"date_format": "%m/%d/%y", "thousands_separator": ",", "currency_symbol": "$",
                      "allow_quoted_newlines": true}"#;
    assert_refused(export("libreoffice-us-accounting"), options, "line 5: amount `$(19.75)` is not a number");
}

#[test]
fn a_file_that_is_truncated_within_a_row_is_refused() {
    let file = export("python");
    let accepted = (0..file.len()).filter(|length| read(&file[..*length], QUOTED_NEWLINES).is_ok());
    for length in accepted {
        assert!(file[..length].ends_with(b"\r\n"), "{length} bytes");
    }
    let unterminated = format!("{HEADER}2026-01-05,A,12");
    assert_refused(&unterminated, "{}", "line 2: has no line break");
    assert_eq!(read(&unterminated, r#"{"require_final_newline": false}"#), Ok("2026-01 A 12.00".into()));
}

#[test]
fn blank_rows_other_columns_and_the_case_of_names_are_ignored() {
    for file in [
        "\u{feff}date,category,amount\r\n2026-01-05,Café,1.50\r\n,,\r\n , ,\r\n\r\n",
        "Shop, AMOUNT ,Date,note,category\nx,1.5,2026-01-05,\"a \"\"b\"\", c\",Café\n",
        "date,category,amount,x,x,\n2026-01-05,Café,1.5,,,\n",
    ] {
        assert_eq!(read(file, "{}"), Ok("2026-01 Café 1.50".into()), "{file}");
    }
    assert_eq!(read(HEADER, "{}"), Ok(String::new()));
}

#[test]
fn a_number_has_one_meaning_or_is_refused() {
    let texts = ["1,234", "1.234", "1,234.5", "1.234,5", "1 234"];
    for (options, expected) in [
        ("{}", [None, None, None, None, None]),
        (r#"{"decimal_separator": "."}"#, [None, Some("1.234"), None, None, None]),
        (r#"{"decimal_separator": ","}"#, [Some("1.234"), None, None, None, None]),
        (r#"{"thousands_separator": ","}"#, [Some("1234.00"), Some("1.234"), Some("1234.50"), None, None]),
        (r#"{"thousands_separator": " "}"#, [None, Some("1.234"), None, None, Some("1234.00")]),
        (r#"{"thousands_separator": "."}"#, [None, None, None, None, None]),
        (
            r#"{"decimal_separator": ",", "thousands_separator": "."}"#,
            [Some("1.234"), Some("1234.00"), None, Some("1234.50"), None],
        ),
    ] {
        for (text, expected) in texts.into_iter().zip(expected) {
            assert_eq!(amount(text, options).ok().as_deref(), expected, "{text} with {options}");
        }
    }
}

#[test]
fn only_a_sign_and_the_currency_symbol_may_surround_a_number() {
    let options = r#"{"thousands_separator": ",", "currency_symbol": "$"}"#;
    for text in ["-1234.5", "−1,234.50", "-$1,234.50", "$ -1234.5", "-1234.5 $"] {
        assert_eq!(amount(text, options), Ok("-1234.50".into()), "{text}");
    }
    let invalid = "|-|$|5.|.5|--5|-+5|5-|(5)|1-2|1e3|1.2E+11|NaN|#REF!|0x10|٣|1.2.3|1 2|1_000|5k|12%|€5|1$2|\
                   1,23|1,2345|1234,567|0,123|,123|1,,234|1,234,|1.234,567|12,34,567";
    for text in invalid.split('|') {
        assert!(amount(text, options).is_err_and(|error| error.contains("is not a number")), "{text}");
    }
}

#[test]
fn a_total_is_exact_or_refused() {
    let file = |amounts: &[&str]| {
        let rows: String = amounts.iter().map(|amount| format!("2026-01-05,A,{amount}\n")).collect();
        format!("{HEADER}{rows}")
    };
    let floats = file(&["0", "0.30000000000000004", "0.00", "1000000.10", "-0.1", "-0"]);
    assert_eq!(read(floats, "{}"), Ok("2026-01 A 1000000.30000000000000004".into()));
    assert_refused(file(&["100000000000000000"]), "{}", "line 2: amount `100000000000000000` is too large");
    assert_refused(file(&["0.00000000000000000000000000001"]), "{}", "has more than 28 digits");
    assert_refused(file(&["10000000000000000", "0.00000000000000000001"]), "{}", "line 3: adding");
    assert_refused(file(&["0.00000000000000000001", "-10000000000000000"]), "{}", "line 3: adding");
}

#[test]
fn a_date_must_have_the_given_format() {
    let file = |date: &str| format!("{HEADER}{date},A,1\n");
    assert_eq!(read(file("2026-01-31T23:30:00.123-08:00"), "{}"), Ok("2026-01 A 1.00".into()));
    assert_eq!(read(file("03/04/2026"), r#"{"date_format": "%m/%d/%Y"}"#), Ok("2026-03 A 1.00".into()));
    assert_eq!(read(file("03/04/2026"), r#"{"date_format": "%d/%m/%Y"}"#), Ok("2026-04 A 1.00".into()));
    for date in ["", "03/04/2026", "13-04-26", "2026-02-29", "2026-01", "2026-01-051", "2026-01-05 to 02-05", "46027"] {
        assert_refused(file(date), "{}", &format!("line 2: date `{date}` is not a date in the format \"%Y-%m-%d\""));
    }
}

#[test]
fn only_a_byte_order_mark_or_the_option_selects_an_encoding() {
    let text = format!("{HEADER}2026-01-05,書籍,1\n");
    let utf_16 = |text: &str| text.encode_utf16().flat_map(u16::to_be_bytes).collect::<Vec<u8>>();
    let expected = Ok("2026-01 書籍 1.00".into());
    assert_refused(utf_16(&text), "{}", "line 1: is not valid text; set `encoding`");
    assert_eq!(read(utf_16(&text), r#"{"encoding": "utf-16be"}"#), expected);

    let marked = format!("\u{feff}{text}");
    assert_eq!(read(utf_16(&marked), "{}"), expected);
    assert_eq!(read(&marked, r#"{"encoding": "windows-1252"}"#), expected);
    assert_refused([utf_16(&marked), vec![0]].concat(), "{}", "line 3: is not valid text");
}

#[test]
fn columns_can_be_renamed_or_ignored() {
    let file = "Monat,Art,Betrag,Stück,currency\nJan 2026,A,1,2,EUR\nJan 2026,A,2,0.5,USD\n";
    let options = |columns: &str| {
        format!(
            r#"{{"date_format": "%b %Y", "columns": {{"date": "monat", "category": "Art", "amount": "Betrag"{columns}}}}}"#
        )
    };
    assert_eq!(read(file, &options(r#", "currency": null"#)), Ok("2026-01 A 3.00".into()));
    assert_refused(file, &options(""), "line 3: currency `USD` differs from `EUR` above");
    assert_refused(file.replace("USD", ""), &options(""), "line 3: currency `` differs from `EUR` above");
    assert_refused(file, &options(r#", "quantity": "STÜCK""#), "line 3: quantity `0.5` is not a whole number");
}

#[test]
fn invalid_options_are_refused() {
    for (options, expected) in [
        (r#"{"delimiter": "tab"}"#, "is not a delimiter"),
        (r#"{"encoding": "cp850"}"#, "is not a known encoding"),
        (r#"{"columns": {"amuont": "x"}}"#, "unknown field `amuont`"),
        (r#"{"columns": {"quantity": "qty"}}"#, "line 1: the header has no column `qty`"),
        (r#"{"date_format": "YYYY-MM-DD"}"#, "line 2: date `2026-01-05` is not a date in the format"),
        (r#"{"thousands_separator": "0"}"#, "`thousands_separator` must be"),
        (r#"{"currency_symbol": "-"}"#, "`currency_symbol` must not"),
        (r#"{"currency_symbol": "."}"#, "`currency_symbol` must not"),
    ] {
        assert_refused(format!("{HEADER}2026-01-05,A,1.5\n"), options, expected);
    }
}

#[test]
fn a_broken_quote_never_swallows_rows() {
    for (rows, expected) in [
        ("2026-01-05,1,\"A\n2026-01-06,10,B\n2026-01-07,100,C\n", "line 2: has an unclosed quote"),
        ("2026-01-05,1,A\n2026-01-06,10,B\"\n", "line 3: has an unclosed quote"),
        ("2026-01-05,\"1\"0,A\n", "line 2: `\"1\"0` has a stray quote"),
        // Two stray quotes in one column are valid CSV, and join their rows into one record.
        ("2026-01-05,1,\"A\n2026-01-06,10,B\n2026-01-07,100,27\"\n", "line 2: has an unclosed quote"),
        ("2026-01-05,1,\"A\n2026-01-06,10\"\n", "line 2: has an unclosed quote"),
    ] {
        assert_refused(format!("date,amount,category\n{rows}"), "{}", expected);
    }
}

#[test]
fn quoted_line_breaks_need_an_option() {
    let file = "date,category,amount,\"long\nnote\"\n2026-01-05,A,1,\"Ship to:\r\n\r\nFlat 2, 5 High St, Leeds, UK\"\n";
    assert_refused(file, "{}", "set `allow_quoted_newlines`");
    assert_eq!(read(file, QUOTED_NEWLINES), Ok("2026-01 A 1.00".into()));

    for (rows, expected) in [
        ("2026-01-05,1,\"A\n2026-01-06,10,B\n", "line 2: has a quote that is never closed"),
        ("2026-01-05,1,\"A\n2026-01-06,10,\"B\n", "has a stray quote"),
        ("2026-01-05,1,\"a\r\nb\"\r\n2026-01\r\n", "line 4: has 1 fields"),
        (&format!("2026-01-05,1,\"A\n{}", "xxxxxxx\n".repeat(1 << 18)), "line 2: has a quote that is never closed"),
    ] {
        assert_refused(format!("date,amount,category\n{rows}"), QUOTED_NEWLINES, expected);
    }
}

#[test]
fn a_row_of_totals_is_refused_even_if_it_has_a_date() {
    let rows = "2026-01-01,A,10\n2026-01-02,B,20\n";
    for label in ["Total", "TOTAL*", "Grand-Total", "Sub-total", "Gesamtsumme", "Total(EUR)", "Summe Januar"] {
        assert_refused(format!("{HEADER}{rows}2026-01-31,{label},30\n"), "{}", "looks like a row of totals");
    }
    assert_refused(format!("{HEADER}2026-01-31,Total,30\n{rows}"), "{}", "line 2: `Total` looks like a row of totals");

    let sales = "2026-01-01,Dim sum,8.50\n2026-01-01,Dim sum,8.50\n2026-01-01,Total Gym,5\n";
    assert_eq!(read(format!("{HEADER}{sales}"), "{}"), Ok("2026-01 Dim sum 17.00, 2026-01 Total Gym 5.00".into()));
}

#[test]
fn damaged_or_inconsistent_rows_are_refused() {
    for (rows, expected) in [
        (&b"2026-01-05,A,1\r\n\r\n2026-01-05,B,1\r\n2026-01\r\n"[..], "line 5: has 1 fields, but the header has 3"),
        (b"2026-01-05,A,1,000\n", "line 2: has 4 fields, but the header has 3"),
        (b"2026-01-05,A,1\n\0\0\0\0", "line 3: is not valid text"),
        (b"2026-01-05,Caf\xc3\xa9,1\n2026-01-05,Caf\xe9,1\n", "line 3: is not valid text; set `encoding`"),
        (b"2026-01-05,A,1\nTotal,,1\n", "line 3: date `Total` is not a date"),
        (b"2026-01-05,A,1\n,Total,1\n", "line 3: date `` is not a date"),
        (b"2026-01-05,A,1\ndate,category,amount\n", "line 3: date `date`"),
        (b"2026-01-05,,1\n", "line 2: category `` must have"),
        (b"2026-01-05,A,\n", "line 2: amount `` is not a number"),
        (&b"x".repeat(2 << 20), "line 2: is longer than 1 MiB"),
    ] {
        assert_refused([HEADER.as_bytes(), rows].concat(), "{}", expected);
    }
    assert_refused("date,category,amount,\n2026-01-05,A,12,50\n", "{}", "line 2: has a value after the last named");
    let numbered: String = (0..5_001).map(|number| format!("2026-01-01,{number},1\n")).collect();
    assert_refused(format!("{HEADER}{numbered}"), "{}", "more than 5000 groups");
}

#[test]
fn a_file_that_does_not_start_with_the_header_is_refused() {
    for (file, expected) in [
        ("\n \n", "the file is empty"),
        ("Title\ndate,category,amount\n", "line 1: the header has no column `date`, only `Title`"),
        ("date;category;amount\n", "set `delimiter` or `columns`"),
        ("date,category,amount,Amount\n", "line 1: the header names `amount` more than once"),
        ("date,category,amount,note\r2026-01-05,A,1,x\r\n", "line 1: has a carriage return"),
        ("date,category,amount,\"note\n2026-01-05,A,1,27\"\n", "line 1: has an unclosed quote"),
    ] {
        assert_refused(file, "{}", expected);
    }
}

#[test]
fn a_read_error_is_retried() {
    struct Broken;

    impl Read for Broken {
        fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
            Err(io::Error::other("the disk is gone"))
        }
    }

    let failure = add_up(Broken, &Options::default(), By::Month, |_| ControlFlow::Continue(())).unwrap_err();
    assert_eq!(failure, Failure::Retry("failed to read the file: the disk is gone".into()));
}
