//! The command line from outside: what it prints, on which stream, and its exit codes.

mod backup;
mod bench;
mod broken_pipe;
mod check;
mod delete;
mod demo;
mod dependencies;
mod docs;
mod enqueue;
mod errors;
mod fixture;
mod follow;
mod full_disk;
mod init;
mod json;
mod key_scope;
mod many;
mod pages;
mod passwords;
mod plugin;
mod plugin_steps;
mod read;
mod read_only;
mod terminal;
mod transcript;
mod wait;
