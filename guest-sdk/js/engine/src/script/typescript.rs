//! Turns TypeScript into JavaScript with swc, as `node --experimental-transform-types` does. Types aren't checked.

use std::sync::{Arc, Mutex};

use swc_common::errors::{DiagnosticBuilder, Emitter, HANDLER, Handler};
use swc_common::sync::Lrc;
use swc_common::{BytePos, GLOBALS, Globals, SourceMap};
use swc_ecma_parser::TsSyntax;
use swc_ts_fast_strip::{Mode, Options, TransformConfig, operate};

use super::lines::Lines;

/// Returns the JavaScript and its lines. An error names the file and the line.
pub(super) fn transform(file_name: &str, source: String) -> Result<(String, Lines), String> {
    let files = Lrc::new(SourceMap::default());
    let first_error = FirstError::default();
    let handler = Handler::with_emitter(false, false, Box::new(first_error.clone()));

    let mut transform = TransformConfig::default();
    // Without this, a field that has no initializer would be removed instead of being undefined.
    transform.typescript.native_class_properties = true;
    let options = Options {
        module: Some(true),
        filename: Some(file_name.to_owned()),
        parser: TsSyntax::default(),
        mode: Mode::Transform,
        transform: Some(transform),
        deprecated_ts_module_as_error: None,
        source_map: true,
    };
    let output = GLOBALS.set(&Globals::new(), || HANDLER.set(&handler, || operate(&files, &handler, source, options)));

    if let Some((position, message)) = first_error.0.lock().expect("there is one thread").take() {
        let line = position.map_or(1, |position| files.lookup_char_pos(position).line);
        return Err(format!("{file_name}:{line}: SyntaxError: {message}"));
    }
    let output = output.map_err(|error| format!("{file_name}: {}", error.message))?;
    let lines = output.map.and_then(|map| Lines::from_source_map(map.as_bytes()));
    Ok((output.code, lines.expect("swc writes a valid source map")))
}

/// Keeps the position and the message of the first error.
#[derive(Clone, Default)]
struct FirstError(Arc<Mutex<Option<(Option<BytePos>, String)>>>);

impl Emitter for FirstError {
    fn emit(&mut self, diagnostic: &mut DiagnosticBuilder<'_>) {
        if diagnostic.is_error() {
            let position = diagnostic.span.primary_span().filter(|span| !span.is_dummy()).map(|span| span.lo);
            self.0.lock().expect("there is one thread").get_or_insert((position, diagnostic.message()));
        }
    }
}
