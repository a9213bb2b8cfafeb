//! Both schemas accept and refuse the same rows from an application.

use jobq_harness::Backend;
use jobq_queue::{ManualClock, Timestamp};

use crate::model::backend;

/// A value, and whether the schemas accept it.
type Case = (String, bool);

fn texts(accepted: &[&str], refused: &[&str]) -> Vec<Case> {
    let literal = |text: &str| {
        let nul = if Backend::current() == Backend::Sqlite { "' || char(0) || '" } else { "' || chr(0) || '" };
        format!("'{}'", text.replace('\'', "''").replace('\0', nul))
    };
    let accepted = accepted.iter().map(|text| (literal(text), true));
    accepted.chain(refused.iter().map(|text| (literal(text), false))).collect()
}

fn numbers(accepted: &[i64], refused: &[i64]) -> Vec<Case> {
    let accepted = accepted.iter().map(|number| (number.to_string(), true));
    accepted.chain(refused.iter().map(|number| (number.to_string(), false))).collect()
}

fn bytes_up_to(max: usize) -> Vec<Case> {
    texts(&["a", "ä '\"\n", &"x".repeat(max)], &["", "a\0b", &"x".repeat(max + 1), &"ä".repeat(max / 2 + 1)])
}

fn names() -> Vec<Case> {
    texts(&["a", "A-z_0.9", &"x".repeat(64)], &["", "a b", "a\n", "é", "a/b", "a\0b", &"x".repeat(65)])
}

fn times() -> Vec<Case> {
    let mut cases = numbers(&[1_000_000_000_000, 99_999_999_999_999], &[0, 999_999_999_999, 100_000_000_000_000]);
    if Backend::current() == Backend::Postgres {
        for (millis, _) in &mut cases {
            *millis = format!("timestamptz 'epoch' + interval '{millis} milliseconds'");
        }
    }
    cases
}

fn json() -> Vec<Case> {
    let deepest = "[".repeat(1000) + &"]".repeat(1000);
    let accepted = [
        "{}",
        "[]",
        "null",
        "true",
        "-0.50E+999",
        "123456789012345678901234567890",
        r#""text""#,
        r#""[ ]""#,
        " 1\n",
        "{ \"a\" :\t[1, 2.0, {\"b\": null}],\r\n \"a\": \" \" }",
        r#"["\u0000 \ud800 \/ \n \\ 🦀 '"]"#,
        "[[1]]",
        &deepest,
    ];
    let refused = [
        "",
        " ",
        "{",
        "text",
        "1 2",
        "1,2",
        "1],[2",
        "[1,]",
        r#"{"a":1,}"#,
        "{'a': 1}",
        "{a: 1}",
        "'a'",
        "0x10",
        "+1",
        ".5",
        "5.",
        "01",
        "NaN",
        "[NaN]",
        "Infinity",
        "[1] // c",
        "1 // c",
        "/* c */ 1",
        "\"a\nb\"",
        "[\"a\tb\"]",
        r#""\x41""#,
        r#""\'""#,
        "\u{feff}{}",
        "\u{a0}1",
        "[1,\u{c}2]",
        "True",
        "{}\0",
        "\"\0\"",
    ];
    texts(&accepted, &refused)
}

fn tags() -> Vec<Case> {
    let accepted =
        ["{}", " {\"a\": \"b\"}", r#"{"": "", "a,": ":"}"#, r#"{"a": "\\u0000"}"#, r#"{"a": "{\"b\":1}", "a": "c"}"#];
    let refused = [
        "",
        "a=b",
        "null",
        "[]",
        r#"["a"]"#,
        r#""a""#,
        r#"{"a": 1}"#,
        r#"{"": 1}"#,
        r#"{"a,": 1}"#,
        r#"{"a": null}"#,
        r#"{"a": []}"#,
        r#"{"a": ["b"]}"#,
        r#"{"a": {"b": "c"}}"#,
        r#"{"a": "\u0000"}"#,
        "{a: 'b'}",
        r#"{"a": "b""#,
    ];
    texts(&accepted, &refused)
}

fn any_text() -> Vec<Case> {
    texts(&["", "anything"], &["a\0b"])
}

/// Tries each value in an insert, and then in an update unless the table is only for inserts. `row` has valid values
/// for the required columns.
async fn check(table: &str, row: &[(&str, &str)], columns: Vec<(&str, Vec<Case>)>) {
    let (_store, application) = backend::open(Backend::current(), ManualClock::new(Timestamp::now())).await;
    let parent = r#"INSERT INTO "Order" (seq, type) VALUES (-1, 'work')"#;
    application.execute(parent, parent).await;
    let insert = |row: &[(&str, &str)]| {
        let (columns, values): (Vec<&str>, Vec<&str>) = row.iter().copied().unzip();
        format!(r#"INSERT INTO "{table}" ({}) VALUES ({})"#, columns.join(", "), values.join(", "))
    };
    let ours = if table == "Order" { "WHERE seq > 0" } else { "" };

    let mut wrong = Vec::new();
    for (column, cases) in columns {
        for (value, is_valid) in cases {
            let others = row.iter().copied().filter(|(name, _)| *name != column);
            let mut statements = vec![insert(&others.chain([(column, value.as_str())]).collect::<Vec<_>>())];
            if table != "Order__signals" {
                statements.push(format!(r#"{}; UPDATE "{table}" SET {column} = {value} {ours}"#, insert(row)));
            }
            for statement in statements {
                let sql = format!(r#"DELETE FROM "{table}" {ours}; {statement}"#);
                let result = application.try_execute(&format!("PRAGMA synchronous = off; {sql}"), &sql).await;
                if result.is_ok() != is_valid {
                    wrong.push(format!("{statement:.200}: {result:?}"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
async fn jobs() {
    let columns = vec![
        ("type", names()),
        ("payload", json()),
        ("id", bytes_up_to(255)),
        ("priority", numbers(&[-32768, 32767], &[-32769, 32768])),
        ("max_attempts", numbers(&[1, 4_294_967_295], &[0, 4_294_967_296])),
        ("timeout_ms", numbers(&[1, i64::MAX], &[0, -1])),
        ("scheduled_at", times()),
        ("start_by", times()),
        ("group_key", bytes_up_to(255)),
        ("unique_key", bytes_up_to(1024)),
        ("unique_until", times()),
        ("tags", tags()),
        ("traceparent", any_text()),
        ("status", texts(&["pending"], &["", "completed", "Pending"])),
    ];
    check("Order", &[("type", "'work'")], columns).await;
}

#[test]
async fn signals() {
    let columns =
        vec![("name", bytes_up_to(128)), ("value", json()), ("sent_by", any_text()), ("seq", numbers(&[-1], &[7]))];
    check("Order__signals", &[("seq", "-1"), ("name", "'go'")], columns).await;
}

#[test]
async fn schedules() {
    let columns = vec![
        ("name", names()),
        ("type", names()),
        ("payload", json()),
        ("source", texts(&["sql", "toml"], &["", "api"])),
        ("every_ms", numbers(&[1000, 31_622_400_000], &[999, 31_622_400_001])),
        ("cron", texts(&[], &["* * * * *"])),
        ("zone", any_text()),
        ("missed", texts(&["last", "all", "skip"], &["", "none"])),
        ("overlap", texts(&["allow", "skip"], &["", "queue"])),
        ("jitter_ms", numbers(&[0, 86_400_000], &[-1, 86_400_001])),
        ("next_at", times()),
    ];
    check("Order__schedules", &[("name", "'daily'"), ("type", "'work'"), ("every_ms", "1000")], columns).await;
}
