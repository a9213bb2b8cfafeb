//! Tests of the sandbox. Each limit has a hostile guest, which runs beside a well-behaved neighbour that must not be
//! affected. Every kind of invalid file is tested too.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

#[macro_use]
extern crate jobq_harness;

mod allocations;
mod commands;
mod contract;
mod core_programs;
mod denials;
mod extensions;
mod file_position;
mod follow_ups;
mod fuel;
mod grants;
mod http;
mod http_handlers;
mod http_headers;
mod http_pool;
mod http_proxy;
mod http_public;
mod http_redirects;
mod http_refusals;
mod http_send;
mod http_tls;
mod load;
mod memory;
mod network;
mod outcomes;
mod output;
mod profile;
mod programs;
mod secrets;
mod server;
mod slots;
mod steps;
mod stop;
mod support;
mod system_files;
mod tcp;
mod tcp_upgrade;
mod time;
mod tmp;
mod traces;
mod typed;
mod wasi3;

fn main() -> std::process::ExitCode {
    jobq_harness::run(&[], &[])
}
