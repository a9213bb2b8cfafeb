//! Tenants: customers that are signed up, suspended and erased over HTTP.

mod buffers;
mod erasure;
mod limits;
mod management;
mod releases;
mod support;
