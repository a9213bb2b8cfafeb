//! Any settings file and override is either accepted or rejected with an explanation.

#![no_main]

use std::path::Path;

use jobq_config::{Environment, RenderStyle};

libfuzzer_sys::fuzz_target!(|text: &str| {
    let variables = text.lines().filter_map(|line| line.strip_prefix("# env: ")?.split_once('='));
    let environment: Environment = variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    match jobq_config::check(text, "jobq.toml", Path::new("/project"), &environment) {
        Ok(settings) => assert_eq!(settings.changes(&settings), Vec::<String>::new()),
        Err(error) => assert!(!error.render(RenderStyle::Plain).is_empty()),
    }
});
