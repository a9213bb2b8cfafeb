//! The `#[test]`, `#[gate_test]` and `#[slow_test]` attributes of `jobq-harness`.

use proc_macro::TokenStream;

/// Registers a function as a test.
///
/// An `async fn` runs on a single-threaded tokio runtime, unless the arguments, which are those of `#[tokio::main]`, ask for
/// another.
#[proc_macro_attribute]
pub fn test(arguments: TokenStream, function: TokenStream) -> TokenStream {
    register(&arguments, function, "Quick")
}

/// Like [`macro@test`], but the test is ignored unless `JOBQ_TEST_NO_SKIP` is set, as it is in the merge gate.
#[proc_macro_attribute]
pub fn gate_test(arguments: TokenStream, function: TokenStream) -> TokenStream {
    register(&arguments, function, "Gate")
}

/// Like [`macro@test`], but the test runs only with `--ignored` or `--include-ignored`.
#[proc_macro_attribute]
pub fn slow_test(arguments: TokenStream, function: TokenStream) -> TokenStream {
    register(&arguments, function, "Slow")
}

fn register(arguments: &TokenStream, function: TokenStream, tier: &str) -> TokenStream {
    let words: Vec<String> = function.clone().into_iter().map(|token| token.to_string()).collect();
    let keyword = words.iter().position(|word| word == "fn").expect("#[test] applies to functions");
    let runtime = match (words[..keyword].iter().any(|word| word == "async"), arguments.is_empty()) {
        (false, _) => String::new(),
        (true, true) => r#"#[::tokio::main(flavor = "current_thread")]"#.to_owned(),
        (true, false) => format!("#[::tokio::main({arguments})]"),
    };
    let prefix = format!("::jobq_harness::register!({}, {tier}); {runtime}", words[keyword + 1]);
    prefix.parse::<TokenStream>().expect("valid tokens").into_iter().chain(function).collect()
}
