//! Typed exports: functions that their own WIT describes.

mod calls;
mod guests;
mod mapping;
mod memory;
mod round_trip;
mod selection;
