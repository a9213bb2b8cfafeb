//! With `reuse = true`, an instance serves several jobs, which share nothing but its globals and connections (I31).

mod components;
mod discards;
mod engines;
mod limits;
mod sharing;
mod support;
