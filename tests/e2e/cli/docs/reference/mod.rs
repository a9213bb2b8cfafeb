//! Generates the manual's reference pages from the code, and fails if a committed page is stale.
//!
//! `BLESS=1` rewrites the pages.

mod commands;
mod http;
mod json;
mod json_samples;
mod libraries;
mod markdown;
mod metrics;
mod objects;
mod settings;

use std::fs;

use jobq_harness::repository;
use serde_json::Value;

use super::documents::Document;
use super::{links, summary};
use crate::server::client::Served;

const REGENERATE: &str = "BLESS=1 cargo test --test e2e docs::reference";

#[test]
fn the_settings_page_is_up_to_date() {
    check("settings", "host/config/reference.toml", &settings::page());
}

#[test]
fn the_commands_page_is_up_to_date() {
    check("commands", "the help texts", &commands::page());
}

#[test]
fn the_http_page_is_up_to_date() {
    check("http", "the OpenAPI document", &http::page(&openapi()));
}

#[test]
fn the_json_page_is_up_to_date() {
    check("json", "the output of the commands", &json::page(&openapi()));
}

#[test]
fn the_metrics_page_is_up_to_date() {
    check("metrics", "a daemon's metrics", &metrics::page());
}

#[test]
fn the_libraries_page_is_up_to_date() {
    check("libraries", "tests/suites/toolchains/libraries", &libraries::page());
}

fn openapi() -> Value {
    Served::with("", &[]).get("/openapi.json")
}

/// Compares a page with its committed copy. `blocks` are its paragraphs, headings, tables and code blocks.
fn check(name: &str, source: &str, blocks: &[String]) {
    let path = format!("reference/{name}.md");
    let title = summary::pages().into_iter().find(|page| page.path == path).unwrap().title;
    let body: Vec<&str> = blocks.iter().map(|block| block.trim_end()).filter(|block| !block.is_empty()).collect();
    let notice = format!("<!-- Generated from {source}. Don't edit it; run `{REGENERATE}`. -->");
    let page =
        Document { path: format!("docs/{path}"), text: format!("# {title}\n\n{notice}\n\n{}\n", body.join("\n\n")) };

    let mut anchors = links::anchors(&page);
    anchors.sort();
    let repeated = anchors.windows(2).find(|pair| pair[0] == pair[1]);
    assert_eq!(repeated, None, "links to these headings of {} would be ambiguous", page.path);

    if std::env::var_os("BLESS").is_some() {
        fs::write(repository().join(&page.path), &page.text).unwrap();
    }
    let committed = Document::read(&page.path).text;
    let difference = committed.lines().zip(page.text.lines()).find(|(old, new)| old != new);
    assert!(committed == page.text, "{} is stale; `{REGENERATE}` updates it\n{difference:#?}", page.path);
}
