//! `jobq token`: generates tokens for the HTTP API.

use jobq_config::Role;
use jobq_daemon::api::token;
use jobq_queue::TypePattern;
use serde::Serialize;

use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Generate a token
    #[command(after_help = NEW_HELP)]
    New(NewArgs),
}

const NEW_HELP: &str = "\
Prints the token on stdout, and the lines to add to `jobq.toml` on stderr. The
settings only contain a hash, so the token can't be recovered from them. Clients
send it in the header `Authorization: Bearer TOKEN`.

No role includes another, so give the token every role that it needs.

Roles:
  read     read everything, including payloads and logs
  enqueue  enqueue jobs
  signal   send signals to jobs
  work     claim and run jobs as an external worker
  deploy   deploy handlers with their secrets, and set schedules
  operate  make any other change, such as retry, cancel, edit, delete or pause

Examples:
  jobq token new shop --role enqueue --role read
  jobq token new billing --role work --type invoice
  jobq token new acme --role deploy,enqueue,read --type 'acme.*'
  jobq token new prometheus --role read > /etc/prometheus/jobq-token";

#[derive(Debug, clap::Args)]
pub(crate) struct NewArgs {
    /// The name of the token. Manual changes to jobs are recorded under this name
    #[arg(value_name = "NAME", value_parser = name)]
    name: String,
    /// A role to give the token. Can be repeated
    #[arg(long = "role", value_name = "ROLE", value_delimiter = ',', required = true, value_parser = clap::builder::PossibleValuesParser::new(Role::WORDS.iter().map(|(word, _)| *word)))]
    roles: Vec<String>,
    /// Restrict the token to this job type, or to a prefix such as `acme.*`. Can be repeated [default: all types]
    #[arg(long = "type", value_name = "TYPE", value_parser = |text: &str| TypePattern::parse(text).map(|name| name.to_string()))]
    types: Vec<String>,
}

#[derive(Serialize)]
struct Token<'a> {
    name: &'a str,
    token: &'a str,
    sha256: &'a str,
    roles: &'a [String],
    /// The job types that the token is limited to, or `None` if it covers all types.
    types: Option<&'a [String]>,
}

pub(crate) fn run(command: &Command, context: &Context) -> anyhow::Result<Code> {
    let Command::New(NewArgs { name, roles, types }) = command;
    let types = if types.is_empty() { None } else { Some(types.as_slice()) };
    let (token, digest) = token::generate()?;
    let sha256 = digest.to_string();
    output::one(context.format(), &Token { name, token: &token, sha256: &sha256, roles, types }, || {
        let roles = list("roles", roles);
        let types = types.map(|types| list("types", types)).unwrap_or_default();
        output::print_stderr(format!(
            "# Add this to jobq.toml.\n[server.tokens.{name}]\nsha256 = \"{sha256}\"\n{roles}{types}"
        ));
        token.clone()
    })?;
    Ok(Code::Ok)
}

/// Returns a line of TOML that sets `key` to a list. The words must not need escaping.
fn list(key: &str, words: &[String]) -> String {
    format!("{key} = [\"{}\"]\n", words.join("\", \""))
}

fn name(text: &str) -> Result<String, Failure> {
    let is_plain = !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-'));
    if is_plain {
        return Ok(text.to_owned());
    }
    Err(Failure::usage(format!("`{text}` is not a valid token name: expected letters, digits, `_` and `-`")))
}
