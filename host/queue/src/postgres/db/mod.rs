//! Connections, transactions, column decoding and errors.

pub(crate) mod claim_position;
pub(crate) mod connect_error;
pub(crate) mod connection;
mod connector;
pub(crate) mod copy_text;
mod driver_error;
pub(crate) mod error;
mod handshake;
pub(crate) mod hosts;
pub(crate) mod link;
mod login;
mod pooler;
pub(crate) mod privileges;
pub(crate) mod sequences;
pub(crate) mod session;
pub(crate) mod session_key;
pub(crate) mod tls;
mod tx;
pub(crate) mod value;
mod watchdog;
