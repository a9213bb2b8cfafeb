//! Makes functions the handlers of a component.

use std::hint::black_box;

use crate::context::Context;
use crate::error::{Result, fatal, retry};
use crate::json::{FromJson, ToJson};

/// Makes a function the handler of this component: `handler!(hello);`. Use it once per crate.
///
/// The function takes the payload and the [`Context`](crate::Context) and returns a [`Result`](crate::Result):
///
/// ```
/// # use jobq_guest::{Context, Result};
/// fn hello(name: String, ctx: &Context) -> Result<()> {
///     jobq_guest::log::info!("hello {name}, this is job {}", ctx.job_id());
///     Ok(())
/// }
///
/// jobq_guest::handler!(hello);
/// # fn main() {}
/// ```
///
/// The payload must implement [`FromJson`](crate::FromJson):
///
/// ```compile_fail,E0277
/// # use jobq_guest::{Context, Result};
/// struct Payload;
///
/// fn hello(_: Payload, _: &Context) -> Result<()> {
///     Ok(())
/// }
///
/// jobq_guest::handler!(hello);
/// # fn main() {}
/// ```
///
/// # Several job types
///
/// A component can have a function for each job type, with its own payload and result:
///
/// ```
/// # use jobq_guest::{Context, Result};
/// fn shout(text: String, _: &Context) -> Result<String> {
///     Ok(text.to_uppercase())
/// }
///
/// fn add(numbers: Vec<i64>, _: &Context) -> Result<i64> {
///     Ok(numbers.iter().sum())
/// }
///
/// jobq_guest::handler! {
///     "shout" => shout,
///     "add" => add,
/// }
/// # fn main() {}
/// ```
///
/// In jobq.toml, each type names the component with `plugin = "NAME.wasm"`. A job of any other type fails and is
/// retried, because a later version may have its function.
///
/// A type can't be listed twice:
///
/// ```compile_fail,E0080
/// # use jobq_guest::{Context, Result};
/// # fn shout(text: String, _: &Context) -> Result<String> { Ok(text) }
/// # fn whisper(text: String, _: &Context) -> Result<String> { Ok(text) }
/// jobq_guest::handler! {
///     "say" => shout,
///     "say" => whisper,
/// }
/// # fn main() {}
/// ```
#[macro_export]
macro_rules! handler {
    ($($job_type:literal => $function:path),+ $(,)?) => {
        const _: () = {
            let job_types = [$($job_type),+];
            $(::core::assert!(
                $crate::__private::occurrences($job_type, &job_types) == 1,
                "{}",
                ::core::concat!("the job type `", $job_type, "` is listed more than once"),
            );)+
        };

        $crate::__export!(|ctx| {
            $crate::__private::dispatch(&[$(($job_type, |ctx| $crate::__private::call($function, ctx))),+], ctx)
        });
    };
    ($function:path $(,)?) => {
        $crate::__export!(|ctx| $crate::__private::call($function, ctx));
    };
}

/// Exports an [`Entry`] from the component.
#[doc(hidden)]
#[macro_export]
macro_rules! __export {
    ($entry:expr) => {
        // In native builds nothing calls the functions. This checks their types and prevents warnings about dead code.
        #[cfg(not(target_arch = "wasm32"))]
        const _: $crate::__private::Entry = $entry;

        #[cfg(target_arch = "wasm32")]
        const _: () = {
            struct JobqComponent;

            impl $crate::__private::Guest for JobqComponent {
                fn handle(
                    job: $crate::__private::Job,
                ) -> ::core::result::Result<::std::string::String, $crate::__private::JobError> {
                    $crate::__private::handle($entry, job, ::core::module_path!())
                }
            }

    $crate::__private::export_handler!(JobqComponent with_types_in $crate::__private::bindings);
        };
    };
}

/// A handler whose payload and result are JSON text.
pub type Entry = fn(&Context) -> Result<String>;

/// Runs one attempt with the entry of its job type.
pub fn dispatch(entries: &[(&str, Entry)], ctx: &Context) -> Result<String> {
    let wanted = ctx.job_type();
    if let Some((_, entry)) = entries.iter().find(|(job_type, _)| *job_type == wanted) {
        return entry(ctx);
    }
    let known: Vec<String> = entries.iter().map(|(job_type, _)| format!("`{job_type}`")).collect();
    let known = known.join(", ");
    Err(retry(format!(
        "this component has no function for the job type `{wanted}`, only for {known}; add it to `handler!`"
    )))
}

/// Runs one attempt with a function.
pub fn call<P: FromJson, A: ToJson>(function: fn(P, &Context) -> Result<A>, ctx: &Context) -> Result<String> {
    // `black_box` keeps the function from being inlined, so that its name appears in the stack frames of a trap.
    attempt(black_box(function), ctx)
}

/// Runs one attempt: parses the payload, calls the function, serializes its result.
pub(crate) fn attempt<P: FromJson, A: ToJson>(
    function: impl Fn(P, &Context) -> Result<A>,
    ctx: &Context,
) -> Result<String> {
    let payload = parse_payload(ctx.payload()).map_err(|error| fatal(format!("bad payload{error}")))?;
    let result = function(payload, ctx)?;
    Ok(result.to_json().unwrap_or_else(|error| {
        ctx.host().withhold_result(&format!("it can't be serialized as JSON: {error}"));
        String::new()
    }))
}

/// A job that is enqueued without a payload has `{}`, so that also stands for `()` and `None`.
fn parse_payload<P: FromJson>(json: &str) -> Result<P, String> {
    match P::from_json(json) {
        Err(error) if json.trim() == "{}" => P::from_json("null").map_err(|_| error),
        parsed => parsed,
    }
}

/// Counts a name in a list at compile time, where there are neither iterators nor `==` for strings.
pub const fn occurrences(name: &str, mut names: &[&str]) -> usize {
    let mut count = 0;
    while let [first, rest @ ..] = names {
        if are_equal(name.as_bytes(), first.as_bytes()) {
            count += 1;
        }
        names = rest;
    }
    count
}

const fn are_equal(left: &[u8], right: &[u8]) -> bool {
    if left.len() != right.len() {
        return false;
    }
    let mut index = 0;
    while index < left.len() && left[index] == right[index] {
        index += 1;
    }
    index == left.len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::Error;
    use crate::testing::Fake;

    fn run(job_type: &str) -> Result<String> {
        let entries: [(&str, Entry); 2] = [("resize", |_| Ok("resized".into())), ("crop", |_| Ok("cropped".into()))];
        dispatch(&entries, &Fake::new().job_type(job_type).context())
    }

    #[test]
    fn each_type_has_its_own_function() {
        assert_eq!(run("resize"), Ok("resized".into()));
        assert_eq!(run("crop"), Ok("cropped".into()));
    }

    #[test]
    fn a_type_without_a_function_is_retried() {
        let message =
            "this component has no function for the job type `blur`, only for `resize`, `crop`; add it to `handler!`";
        assert_eq!(run("blur"), Err(Error::Retry(message.into())));
    }

    #[test]
    fn a_job_without_a_payload_fits_a_function_that_takes_none() {
        assert_eq!(parse_payload("{}"), Ok(()));
        assert_eq!(parse_payload("{}"), Ok(None::<u32>));
        assert!(parse_payload::<()>(r#"{"n": 1}"#).is_err());
        assert!(parse_payload::<u32>("{}").unwrap_err().contains("invalid type: map"));
    }

    #[test]
    fn only_equal_names_are_duplicates() {
        assert_eq!(occurrences("crop", &["crop", "cro", "crops", "drop", ""]), 1);
        assert_eq!(occurrences("crop", &["crop", "resize", "crop"]), 2);
    }
}
