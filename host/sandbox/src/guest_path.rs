//! Absolute paths as a guest sees them. These functions compare text, and know nothing of symbolic links.

/// Joins `path` to the absolute path `dir`, and resolves `.`, `..` and repeated slashes.
pub(crate) fn join(dir: &str, path: &str) -> String {
    let mut names = Vec::new();
    for name in dir.split('/').chain(path.split('/')) {
        match name {
            "" | "." => {}
            ".." => _ = names.pop(),
            name => names.push(name),
        }
    }
    format!("/{}", names.join("/"))
}

/// Returns `path` relative to `dir`, which is `.` for `dir` itself, or `None` if it is outside `dir`.
pub(crate) fn relative<'a>(path: &'a str, dir: &str) -> Option<&'a str> {
    if path == dir {
        return Some(".");
    }
    path.strip_prefix(dir.trim_end_matches('/'))?.strip_prefix('/')
}

/// Whether the relative `path`, such as `.` or `./`, names the directory that it starts in.
pub(crate) fn is_dot(path: &str) -> bool {
    path.starts_with('.') && path.split('/').all(|name| matches!(name, "" | "."))
}

/// Whether `path` is one of `dirs` or inside one.
pub(crate) fn is_in_any(path: &str, dirs: &[&str]) -> bool {
    dirs.iter().any(|dir| relative(path, dir).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_joined_path_is_normalised() {
        assert_eq!(join("/", "."), "/");
        assert_eq!(join("/a", "./b//c/"), "/a/b/c");
        assert_eq!(join("/a", "../../../b/../c"), "/c");
    }

    #[test]
    fn only_whole_names_match() {
        assert_eq!(relative("/dev/null", "/"), Some("dev/null"));
        assert_eq!(relative("/dev/null", "/dev"), Some("null"));
        assert_eq!(relative("/dev", "/dev"), Some("."));
        assert_eq!(relative("/devices", "/dev"), None);
    }
}
