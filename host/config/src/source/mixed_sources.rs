//! Refuses the variables that may be meant for another environment, where using one would change the wrong daemon or
//! queue.
//!
//! A refused variable is an error only where it is used, like an invalid line of the env file.

use std::path::Path;

use super::environment::overridden_by;
use super::variables::{EnvFile, VariableError, Variables, is_ciphertext};

impl Variables {
    /// Returns whether the env file is meant for the daemon at `url`: the user has named the file, or it has that URL.
    pub fn is_file_for(&self, url: &str) -> bool {
        let has_url = |own: &str| own.trim().trim_end_matches('/') == url.trim_end_matches('/');
        // `JOBQ_URL=${JOBQ_URL:-…}` would name every daemon.
        let is_written = !self.from_process.contains("JOBQ_URL");
        self.named_file().is_some()
            || (is_written && self.in_file("JOBQ_URL").is_ok_and(|own| own.is_some_and(has_url)))
    }

    /// Returns the variables that may be deployed to the daemon at `url`. `default` has those of `.env`.
    ///
    /// A file that is meant for that daemon must have each value, and the environment must agree with it. If `.env`
    /// isn't, its values are for development, even where the shell has exported them.
    #[must_use]
    pub fn for_deploy(&self, url: &str, default: &Self) -> Self {
        let mut usable = self.clone();
        // An override sets a key of the daemon's own settings, which aren't deployed.
        usable.conflicts.retain(|name, _| overridden_by(name).is_none());
        if self.is_file_for(url) {
            usable.refuse_conflicts();
            // The only stream without variables is `/dev/null`, which asks for the environment alone.
            usable.is_file_required = !(matches!(self.file(), EnvFile::Stream(_)) && self.of_file.is_empty());
        }
        if let Some(path) = default.file().path()
            && !default.is_file_for(url)
        {
            let names = default.of_file.keys().filter(|name| overridden_by(name).is_none());
            for name in names.filter(|name| self.takes_from(default, name)) {
                usable.refuse(name, development_value(name, path));
            }
        }
        for (name, _) in self.of_process.iter().filter(|(_, value)| value.to_str().is_some_and(is_ciphertext)) {
            usable.refuse(name, format!("{name} in the environment is encrypted; export its decrypted value"));
        }
        usable
    }

    /// Returns the variables that may choose the queue. The environment must agree with a file that the user has named.
    pub(crate) fn for_queue(&self) -> Self {
        let mut usable = self.clone();
        if self.named_file().is_some() {
            usable.refuse_conflicts();
        }
        usable
    }

    /// Fails if only the environment has the variable `name`, although the env file must.
    pub(super) fn check_source(&self, name: &str) -> Result<(), VariableError> {
        if !self.is_file_required || self.of_file.contains_key(name) || !self.of_process.contains_key(name) {
            return Ok(());
        }
        let message = format!(
            "{name} is in the environment, but not in `{}`; add its value to that file, or the line `{name}=${{{name}}}` \
             to use the environment's",
            self.shown_file()
        );
        Err(VariableError::InFile(message.into()))
    }

    fn shown_file(&self) -> String {
        self.named_file().or(self.file().path()).unwrap_or(Path::new("")).display().to_string()
    }

    fn named_file(&self) -> Option<&Path> {
        match self.file() {
            EnvFile::Named(path) | EnvFile::Stream(path) => Some(path),
            EnvFile::None | EnvFile::Default(_) => None,
        }
    }

    /// Returns whether `name` has the value that `default` gives it, although the user hasn't chosen that file.
    fn takes_from(&self, default: &Self, name: &str) -> bool {
        let Ok(Some(value)) = default.in_file(name) else { return false };
        let is_exported = self.of_process.get(name).is_some_and(|exported| exported == value);
        match self.file() {
            EnvFile::None => false,
            EnvFile::Default(_) => is_exported || !self.of_process.contains_key(name),
            EnvFile::Named(_) | EnvFile::Stream(_) => is_exported && !self.of_file.contains_key(name),
        }
    }

    fn refuse_conflicts(&mut self) {
        let file = self.shown_file();
        for (name, cause) in std::mem::take(&mut self.conflicts) {
            self.refuse(&name, format!("{cause} has one value in the environment, and another in `{file}`; unset it"));
        }
    }

    fn refuse(&mut self, name: &str, message: String) {
        self.of_process.remove(name);
        self.of_file.insert(name.to_owned(), Err(VariableError::InFile(message.into())));
    }
}

fn development_value(name: &str, file: &Path) -> String {
    format!(
        "{name} has its value from `{}`, whose JOBQ_URL isn't this daemon's; choose a file with \
         `--env-file FILE`, or use only the environment with `--env-file=`",
        file.display()
    )
}
