//! The templates in the binary: the list of them, and the files of each for a plugin with a given name.

/// Every embedded file: its path from the root of the repository, and its content. `build.rs` generates the list.
static EMBEDDED: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/embedded.rs"));

/// The placeholder for the name of the plugin.
const NAME: &str = "__name__";

/// The placeholder for the name as an identifier.
const IDENTIFIER: &str = "__ident__";

/// A file of a new plugin.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct TemplateFile {
    /// Its path in the plugin's directory.
    pub(super) path: String,
    pub(super) content: Vec<u8>,
    /// Whether it is a script.
    pub(super) executable: bool,
}

/// The languages that have a template of either kind.
pub(super) fn languages() -> Vec<&'static str> {
    let mut languages: Vec<_> = below("guest-sdk/").filter_map(|(path, _)| Some(path.split_once('/')?.0)).collect();
    languages.sort_unstable();
    languages.dedup();
    languages
}

/// The languages that have a template of this kind.
pub(super) fn languages_with(program: bool) -> Vec<&'static str> {
    languages().into_iter().filter(|language| below(&directory(language, program)).next().is_some()).collect()
}

fn directory(language: &str, program: bool) -> String {
    format!("guest-sdk/{language}/{}/", if program { "program" } else { "template" })
}

/// The files of a new plugin.
pub(super) fn files(language: &str, program: bool, name: &str) -> Vec<TemplateFile> {
    let mut files = render_all(&directory(language, program), name);
    if !program {
        files.extend(copy_all("wit/", "wit/"));
        files.extend(match language {
            "rust" => copy_all("guest-sdk/rust/sdk/", "jobq-guest/"),
            "ts" => render_all("guest-sdk/js/sdk/", name),
            _ => render_all(&format!("guest-sdk/{language}/sdk/"), name),
        });
    }
    files.sort_by(|a, b| a.path.cmp(&b.path));
    files.dedup_by(|later, earlier| later.path == earlier.path);
    files
}

fn render_all(dir: &str, name: &str) -> Vec<TemplateFile> {
    below(dir).map(|(path, content)| render(path, content, name)).collect()
}

fn copy_all(from: &str, to: &str) -> Vec<TemplateFile> {
    below(from).map(|(path, content)| verbatim(&format!("{to}{path}"), content)).collect()
}

fn below(dir: &str) -> impl Iterator<Item = (&'static str, &'static [u8])> {
    EMBEDDED.iter().filter_map(move |(path, content)| path.strip_prefix(dir).map(|path| (path, *content)))
}

fn verbatim(path: &str, content: &[u8]) -> TemplateFile {
    TemplateFile { path: path.to_owned(), content: content.to_vec(), executable: content.starts_with(b"#!") }
}

fn render(path: &str, content: &[u8], name: &str) -> TemplateFile {
    let identifier = identifier(name);
    let fill = |text: &str| text.replace(NAME, name).replace(IDENTIFIER, &identifier);
    let content = match std::str::from_utf8(content) {
        Ok(text) => fill(text).into_bytes(),
        Err(_) => content.to_vec(),
    };
    verbatim(&file_name(&fill(path)), &content)
}

/// The final path. Templates use `gitignore` and `X.in` so that the tools of this repository ignore these files.
fn file_name(path: &str) -> String {
    let (dir, name) = path.rsplit_once('/').map_or(("", path), |(dir, name)| (dir, name));
    let name = match name {
        "gitignore" => ".gitignore",
        name => name.strip_suffix(".in").unwrap_or(name),
    };
    if dir.is_empty() { name.to_owned() } else { format!("{dir}/{name}") }
}

/// The name as an identifier that is valid in most languages.
pub(super) fn identifier(name: &str) -> String {
    let valid = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '_' };
    let identifier: String = name.chars().map(valid).collect();
    if identifier.starts_with(|c: char| c.is_ascii_digit()) { format!("_{identifier}") } else { identifier }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_become_identifiers() {
        for (name, expected) in [("resize", "resize"), ("Send-E.mail", "send_e_mail"), ("2nd", "_2nd"), ("_x", "_x")] {
            assert_eq!(identifier(name), expected);
        }
    }

    #[test]
    fn placeholders_are_replaced_in_paths_and_text_only() {
        let file = render("src/__ident__/gitignore", b"__name__ is __ident__", "a-b");
        assert_eq!((file.path.as_str(), file.content.as_slice()), ("src/a_b/.gitignore", &b"a-b is a_b"[..]));
        let file = render("Cargo.toml.in", b"\xff__name__", "a-b");
        assert_eq!((file.path.as_str(), file.content.as_slice()), ("Cargo.toml", &b"\xff__name__"[..]));
        assert!(render("build.sh", b"#!/bin/sh\n", "a").executable && !file.executable);
    }

    #[test]
    fn every_template_has_a_readme_and_leaves_no_placeholder() {
        for program in [false, true] {
            for language in languages_with(program) {
                let files = files(language, program, "some-plugin");
                assert!(files.iter().any(|file| file.path == "README.md"), "{language}");
                assert_eq!(files.iter().any(|file| file.path == "wit/handler.wit"), !program, "{language}");
                for file in &files {
                    let open = [NAME, IDENTIFIER].map(|mark| String::from_utf8_lossy(&file.content).contains(mark));
                    assert_eq!(open, [false, false], "{language}: {}", file.path);
                }
            }
        }
    }

    #[test]
    fn typescript_plugins_share_the_library_of_javascript_plugins() {
        let library = |language| -> Vec<_> {
            let files = files(language, false, "some-plugin").into_iter();
            files.filter(|file| file.path.starts_with("jobq/") || file.path.starts_with("wit/")).collect()
        };
        assert_eq!(library("ts"), library("js"));
        assert!(library("ts").iter().any(|file| file.path == "jobq/index.d.ts"));
    }

    #[test]
    fn the_sdk_in_rust_plugins_is_complete() {
        let sdk: Vec<_> = below("guest-sdk/rust/sdk/").map(|(path, _)| path).collect();
        for file in ["Cargo.toml", "README.md", "src/lib.rs", "wit/handler.wit"] {
            assert!(sdk.contains(&file), "{file} is missing in {sdk:?}");
        }
    }
}
