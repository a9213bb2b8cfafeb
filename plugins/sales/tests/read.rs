//! Reads whole files: exports of real programs, dialects, and damaged ones.

#![cfg(test)]

use std::fs;
use std::io::{self, Cursor, Read, Seek, SeekFrom};
use std::ops::ControlFlow;

use sales::{By, Failure, Groups, Options, add_up};

const HEADER: &str = "date,category,amount\n";

/// The totals as `MONTH CATEGORY TOTAL`, joined with commas.
fn read(file: impl AsRef<[u8]>, options: &str) -> Result<String, String> {
    let options: Options = serde_json::from_str(options).map_err(|error| error.to_string())?;
    let totals = match add_up(Cursor::new(file), &options, By::Month, |_| ControlFlow::Continue(())) {
        Ok(totals) => totals,
        Err(Failure::Fatal(message)) => return Err(message),
        Err(retry) => panic!("{retry:?}"),
    };
    let Groups::Months(months) = totals.groups else { panic!("not grouped by month") };
    let groups = months.iter().flat_map(|(month, totals)| {
        totals.categories.iter().map(move |(category, total)| format!("{month} {category} {}", total.total))
    });
    Ok(groups.collect::<Vec<_>>().join(", "))
}

#[track_caller]
fn assert_refused(file: impl AsRef<[u8]>, options: &str, expected: &str) {
    let result = read(file, options);
    assert!(result.as_ref().is_err_and(|message| message.contains(expected)), "expected {expected:?}: {result:?}");
}

#[test]
fn real_exports_of_one_sheet_have_the_same_totals() {
    let paths = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/exports")).unwrap();
    let mut paths: Vec<_> = paths.map(|entry| entry.unwrap().path()).collect();
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "csv"));
    assert!(paths.len() >= 8);
    for path in paths {
        let expected = "2026-01 Bücher 1234.50, 2026-01 Café; \"to go\", hot 1000.00, 2026-03 Bücher -19.75";
        assert_eq!(read(fs::read(&path).unwrap(), "{}"), Ok(expected.into()), "{}", path.display());
    }
}

#[test]
fn dialects_are_inferred() {
    for file in [
        "\u{feff}date,category,amount\r\n2026-01-05,Café,1.50",
        "date,category,amount\r2026-01-05,Café,1.50\r",
        "sep=;\r\nDate;Category;Amount\r\n05.01.2026;Café;1,50\r\n;;\r\n ; ;\r\n\r\n",
        "\"sep=^\"\ndate^category^amount\n2026-01-05^Café^1.5\n",
        "date|category|amount\n2026-01-05|Café|1.5\n",
        "Shop, AMOUNT ,Date,\"long\nnote\",category\n27\" screen,1.5,2026-01-05,\"a \"\"b\"\"\r\n\r\nc\",Café\n",
        "\"Account\";\"DE00 1234\"\n\"From\";\"01.01.2026\"\n\n\"date\";\"category\";\"amount\"\n\"5.1.26\";\"Café\";\"1,5\"\n",
        "date,category,amount\n2026-01-05,Café,1,\n2026-01-05,Café,0.5,\n",
        "date,category,amount,\n2026-01-05,Café,1.5\n",
        ",date,category,amount,\n0,2026-01-05,Café,1.5,x\n",
    ] {
        assert_eq!(read(file, "{}"), Ok("2026-01 Café 1.50".into()), "{file}");
    }
    assert_eq!(read(HEADER, "{}"), Ok(String::new()));
}

#[test]
fn encodings_are_inferred_or_chosen() {
    let file = |category: &str| format!("date\tcategory\tamount\r\n2026-01-05\t{category}\t1\r\n");
    for (mark, options) in [("", "{}"), ("\u{feff}", "{}"), ("\u{feff}", r#"{"encoding": "utf-16"}"#)] {
        for to_bytes in [u16::to_le_bytes, u16::to_be_bytes] {
            let bytes: Vec<u8> = (mark.to_owned() + &file("書籍")).encode_utf16().flat_map(to_bytes).collect();
            assert_eq!(read(&bytes, options), Ok("2026-01 書籍 1.00".into()));
            assert_refused(&bytes[..bytes.len() - 5], options, "line 2: is not valid UTF-16");
        }
    }
    for category in [
        "Café",
        "Bücher",
        "Niños",
        "Crème brûlée",
        "Größe",
        "Eletrônicos",
        "Men’s",
        "€ shop",
        "£",
        "Vêtements",
        "Alimentação",
        "Thé à la menthe",
    ] {
        let text = file(category);
        assert_eq!(read(encoding_rs::WINDOWS_1252.encode(&text).0, "{}"), Ok(format!("2026-01 {category} 1.00")));
    }
    for (label, category) in [("windows-1251", "Книги"), ("windows-1250", "Książki"), ("shift_jis", "おもちゃ")]
    {
        let text = file(category);
        let bytes = encoding_rs::Encoding::for_label(label.as_bytes()).unwrap().encode(&text).0;
        assert_refused(&bytes, "{}", "`encoding`");
        assert_eq!(read(&bytes, &format!(r#"{{"encoding": "{label}"}}"#)), Ok(format!("2026-01 {category} 1.00")));
    }
}

#[test]
fn one_word_in_another_encoding_is_not_taken_for_windows_1252() {
    let file = |category: &[u8]| [HEADER.as_bytes(), b"2026-01-05,", category, b",1\n"].concat();
    let check = |label: &str, category: &str, bytes: &[u8]| {
        assert_refused(file(bytes), "{}", "`encoding`");
        let options = format!(r#"{{"encoding": "{label}"}}"#);
        assert_eq!(read(file(bytes), &options), Ok(format!("2026-01 {category} 1.00")));
    };
    for (label, categories) in [
        ("windows-1250", "Hračky Čaj Mięso Odzież Nářadí Oděvy Cipő Băuturi Obuća Słodycze Tańce"),
        ("windows-1251", "Чай Ёж ПК Я"),
        ("windows-1253", "Ζώα"),
        ("windows-1254", "Gıda Sağlık Şeker"),
        ("windows-1257", "Gėrimai Grāmatas Spēles"),
        ("macintosh", "Café Bücher Niños Librería Men’s Fußball"),
        ("shift_jis", "本"),
        ("gbk", "书"),
        ("euc-kr", "도서"),
    ] {
        for category in categories.split(' ') {
            check(label, category, &encoding_rs::Encoding::for_label(label.as_bytes()).unwrap().encode(category).0);
        }
    }
    check("cp437", "Café", b"Caf\x82");
    check("cp850", "Fußball", b"Fu\xe1ball");
    check("cp850", "Möbel", b"M\x94bel");
    check("cp852", "Hračky", b"Hra\x9fky");
}

#[test]
fn characters_and_line_breaks_may_span_chunks() {
    let rows = "2026-01-05,€,1\r\n".repeat(4_000);
    for padding in 0..18 {
        let file = format!("{}{HEADER}{rows}", " ".repeat(padding));
        assert_eq!(read(&file, "{}"), Ok("2026-01 € 4000.00".into()));
        assert_refused(file + "x", "{}", "line 4002: has 1 fields");
    }
    let late = [HEADER.as_bytes(), &b"2026-01-05,A,0\n".repeat(5_000), b"2026-01-05,Caf\xe9,1\n"].concat();
    assert_eq!(read(late, "{}"), Ok("2026-01 A 0.00, 2026-01 Café 1.00".into()));
}

#[test]
fn an_ambiguous_value_is_settled_by_another_row_or_an_option() {
    let file = format!("{HEADER}03/04/2026,A,\"1,000\"\n");
    assert_refused(&file, "{}", "line 2: date `03/04/2026` is ambiguous; set `date_format`");
    assert_refused(
        &file,
        r#"{"date_format": "%m/%d/%Y"}"#,
        "line 2: amount `1,000` is ambiguous; set `decimal_separator`",
    );
    assert_eq!(read(&file, r#"{"date_format": "%m/%d/%Y", "decimal_separator": "."}"#), Ok("2026-03 A 1000.00".into()));
    assert_eq!(read(format!("{file}13/04/2026,A,\"2,5\"\n"), "{}"), Ok("2026-04 A 3.50".into()));
    assert_eq!(read(format!("{file}03/13/2026,A,2.5\n"), "{}"), Ok("2026-03 A 1002.50".into()));
}

#[test]
fn options_describe_other_files() {
    let file = "Monat:Art:Betrag:Stück:currency\nJan 2026:A:1:2:EUR\nJan 2026:A:2:0,5:USD\n";
    let options = |columns: &str| {
        format!(
            r#"{{"delimiter": ":", "date_format": "%b %Y",
                 "columns": {{"date": "monat", "category": "Art", "amount": "Betrag"{columns}}}}}"#
        )
    };
    assert_eq!(read(file, &options(r#", "currency": null"#)), Ok("2026-01 A 3.00".into()));
    assert_refused(file, &options(""), "line 3: currency `USD` can't be added to earlier amounts in `EUR`");
    assert_refused(file, &options(r#", "quantity": "STÜCK""#), "line 3: quantity `0,5` is not a whole number");
}

#[test]
fn no_option_is_ignored() {
    let file = format!("\u{feff}sep=,\n{HEADER}2026-01-05,A,1.5\n");
    for (options, expected) in [
        (r#"{"delimiter": ";"}"#, "line 1: `sep=,` contradicts `delimiter`"),
        (r#"{"delimiter": "tab"}"#, "is not a delimiter"),
        (r#"{"encoding": "cp1252"}"#, "has the byte order mark of UTF-8, which contradicts `encoding`"),
        (r#"{"encoding": "ebcdic"}"#, "is not a known encoding"),
        (r#"{"columns": {"amuont": "x"}}"#, "unknown field `amuont`"),
        (r#"{"columns": {"date": "a", "date": "date"}}"#, "duplicate field `date`"),
        (r#"{"columns": {"quantity": "qty"}}"#, "line 2: the header has no column `qty`"),
        (r#"{"date_format": "DD/MM/YYYY"}"#, "is not a strftime format"),
        (r#"{"date_format": "%d/%m/%Y"}"#, "line 3: date `2026-01-05` is not a valid date in the format"),
        (r#"{"decimal_separator": ","}"#, "line 3: amount `1.5` is not a number with the `decimal_separator`"),
    ] {
        assert_refused(&file, options, expected);
    }
}

#[test]
fn a_broken_quote_never_swallows_rows() {
    for (rows, expected) in [
        ("2026-01-05,1,\"A\n2026-01-06,10,B\n2026-01-07,100,C\n", "line 2: has a quote that is never closed"),
        ("2026-01-05,1,A\n2026-01-06,10,\"B", "line 3: has a quote that is never closed"),
        ("2026-01-05,1,\"A\n2026-01-06,10,B\n2026-01-07,100,\"C\"\n", "line 2: has a stray quote"),
        (
            "2026-01-05,1,\"A\n2026-01-06,10,B\n2026-01-07,100,27\"\n",
            "line 2: has a quoted field that contains other rows",
        ),
        ("2026-01-05,\"1\"0,A\n", "line 2: has a stray quote"),
        (&format!("2026-01-05,1,\"A\n{}", "xxxxxxx\n".repeat(1 << 18)), "line 2: has a quote that is never closed"),
    ] {
        assert_refused(format!("date,amount,category\n{rows}"), "{}", expected);
    }
}

#[test]
fn damaged_or_inconsistent_rows_are_refused() {
    for (rows, expected) in [
        (
            &b"2026-01-05,A,1\r\n\r\n2026-01-05,\"a\r\nb\",1\r\n2026-01"[..],
            "line 6: has 1 fields, but the header has 3",
        ),
        (b"2026-01-05,A,1,000\n", "line 2: has 4 fields, but the header has 3"),
        (b"2026-01-05,A,1\n2026-01-05,A,1,\n", "line 3: has 4 fields, but the header has 3"),
        (b"2026-01-05,A,1.50\n2026-01-05,A,2.50\n2026-01-05,A,12", "line 4: amount `12` has fewer decimals"),
        (b"2026-01-05,A,1\n\0\0\0\0", "line 3: contains a NUL"),
        (b"2026-01-05,Caf\xc3\xa9,1\n2026-01-05,Caf\xe9,1\n", "`encoding`"),
        (b"2026-01-05,Caf\xc3", "line 2: is not valid UTF-8"),
        (b"2026-01-05,A,1\nTotal,,1\n", "line 3: date `Total` is not a valid date"),
        (b"2026-01-05,Total,1\n2026-01-05,A,2\n2026-01-31,Grand Total,3\n", "added up\n  line 4: is the total of"),
        (b"2026-01-05,A,1\ndate,category,amount\n", "line 3: date `date`"),
        (
            b"13/01/2026,A,1\n01/13/2026,A,1\n",
            "line 3: date `01/13/2026` is not a valid date in the format \"%d/%m/%Y\"",
        ),
        (b"2026-01-05,A,1.5\n2026-01-05,A,\"1,5\"\n", "line 3: amount `1,5` is not a number"),
        (b"2026-01-05,A,$1\n2026-01-05,A,1 EUR\n", "line 3: amount `1 EUR` can't be added to earlier amounts in `$`"),
        (b"15/01/26,A,1\n31/02/26,A,1\n", "line 2: date `15/01/26` is ambiguous"),
        (b"2026-01-05,,1\n", "line 2: category `` is empty"),
        (b"2026-01-05,A,\n", "line 2: amount `` is empty"),
        (b"2026-01-05,A,100000000000000000\n", "is too large"),
        (&b"2026-01-05,A,x\n".repeat(100), "20 bad lines, stopped reading"),
        (&b"x".repeat(2 << 20), "line 2: is longer than 1 MiB"),
    ] {
        assert_refused([HEADER.as_bytes(), rows].concat(), "{}", expected);
    }
    assert_refused("date,category,amount,note\n2026-01-05,A,12,50,\n", "{}", "line 2: has 5 fields");
    assert_refused("date,category,amount,\n2026-01-05,A,12,50\n", "{}", "line 2: has digits in the unnamed column");
    let numbered: String = (0..5_001).map(|number| format!("2026-01-01,{number},1\n")).collect();
    assert_refused(format!("{HEADER}{numbered}"), "{}", "more than 5000 groups");
}

#[test]
fn a_file_without_the_header_is_refused() {
    for (file, expected) in [
        ("\n \n", "the file is empty"),
        ("PK\x03\x04", "is a workbook or an archive"),
        (
            "Title\nDatum;Art;Betrag\n05.01.2026;A, B;1,5\n",
            "line 2: the header has no column `date`, only `Datum`, `Art`, `Betrag`; set `columns`",
        ),
        ("date:category:amount\n", "set `delimiter` or `columns`"),
        ("date,date,category,amount\n", "line 1: the header names `date` more than once"),
        ("2026-01-05,A,1\ndate,category,amount\n", "line 1: looks like a sale, but is above the header"),
        ("\"Jan 5, 2026\",A,1\ndate,category,amount\n", "line 1: looks like a sale, but is above the header"),
        (
            "date,category,amount,\"note\n2026-01-05,A,1,27\"\n2026-01-06,B,10,x\n",
            "line 1: has a quoted field that contains other rows",
        ),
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

    impl Seek for Broken {
        fn seek(&mut self, _: SeekFrom) -> io::Result<u64> {
            Ok(0)
        }
    }

    let failure = add_up(Broken, &Options::default(), By::Month, |_| ControlFlow::Continue(())).unwrap_err();
    assert_eq!(failure, Failure::Retry("failed to read the file: the disk is gone".into()));
}
