//! The interface `jobq:files/modes`.

#[rquickjs::module(rename_types = "camelCase")]
pub(super) mod functions {
    use crate::bindings::jobq::files::modes::{self, Status};

    /// Returns whether the host has created the file.
    #[rquickjs::function]
    pub fn create_file(path: String, mode: u16) -> bool {
        modes::create(&path, mode, false) == Status::Done
    }

    #[rquickjs::function]
    pub fn get(path: String) -> Option<u16> {
        modes::get(&path)
    }

    /// Returns whether the host has changed the mode.
    #[rquickjs::function]
    pub fn set(path: String, mode: u16) -> bool {
        modes::set(&path, mode) == Status::Done
    }
}
