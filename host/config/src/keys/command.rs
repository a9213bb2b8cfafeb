//! The keys of `[jobs.NAME]` that configure a command-line program.

use jobq_sandbox::{Command, DirGrant, Template};
use serde_json::json;

use crate::kind::{Kind, integer, list};
use crate::problem::Problem;
use crate::section::Section;
use crate::setting::Setting;

/// Reads the arguments, streams and exit codes of a program. `name` is the program's name, and `dirs` are the
/// type's directory grants.
pub(crate) fn read(section: &mut Section<'_, '_>, name: &str, dirs: &[DirGrant]) -> Command {
    let mut command = Command { name: Some(name.to_owned()), ..Command::default() };
    section.key("args", list("a list such as [\"--width={payload.width}\"]", argument()), &mut command.args);
    if let Some(index) = command.unnamed_option() {
        section.refuse("args", |setting| {
            let problem = setting.problem("lets the payload choose an option", format!("in argument {}", index + 1));
            problem.with_help("write the option's name before the placeholder, as in \"--level={payload.level}\"")
        });
    }
    command.stdin = section.optional("stdin", Kind::new(json!({ "type": "string" }), template));
    command.stdout = section.optional("stdout", stdout(dirs));
    let status = integer(1..=u8::MAX.into(), "an exit status").map(|status| u8::try_from(status).unwrap_or(u8::MAX));
    let statuses = list("a list of exit statuses, such as [1, 2]", status).map(FromIterator::from_iter);
    section.key("fatal_exit_codes", statuses, &mut command.fatal_exit_codes);
    command
}

fn argument<'k>() -> Kind<'k, Template> {
    Kind::new(json!({ "type": "string" }), |setting| {
        if setting.text("a string")?.contains('\0') {
            return Err(setting.problem("contains a NUL", "expected text without NUL"));
        }
        template(setting)
    })
}

fn stdout(dirs: &[DirGrant]) -> Kind<'_, Template> {
    Kind::new(json!({ "type": "string", "pattern": "^/" }), |setting| {
        let template = template(setting)?;
        template.check_as_stdout(dirs).map_err(|error| {
            let expected = "expected a path such as \"/out/{payload.name}.png\"";
            setting.problem("is not a file in a writable directory", expected).with_help(error.to_string())
        })?;
        Ok(template)
    })
}

fn template(setting: &Setting<'_>) -> Result<Template, Problem> {
    Template::parse(setting.text("a string")?)
        .map_err(|error| setting.problem("has a malformed placeholder", "in this text").with_help(error.to_string()))
}
