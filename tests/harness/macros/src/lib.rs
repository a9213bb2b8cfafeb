//! The `#[test]` attribute of `jobq-harness`.

use proc_macro::TokenStream;

/// Registers a function as a test.
///
/// An `async fn` runs on a single-threaded tokio runtime, unless the arguments, which are those of `#[tokio::main]`, ask for
/// another.
#[proc_macro_attribute]
pub fn test(arguments: TokenStream, function: TokenStream) -> TokenStream {
    let words: Vec<String> = function.clone().into_iter().map(|token| token.to_string()).collect();
    let keyword = words.iter().position(|word| word == "fn").expect("#[test] applies to functions");
    let runtime = match (words[..keyword].iter().any(|word| word == "async"), arguments.is_empty()) {
        (false, _) => String::new(),
        (true, true) => r#"#[::tokio::main(flavor = "current_thread")]"#.to_owned(),
        (true, false) => format!("#[::tokio::main({arguments})]"),
    };
    let prefix = format!("::jobq_harness::register!({}); {runtime}", words[keyword + 1]);
    prefix.parse::<TokenStream>().expect("valid tokens").into_iter().chain(function).collect()
}
