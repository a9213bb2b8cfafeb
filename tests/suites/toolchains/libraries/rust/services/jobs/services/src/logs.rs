//! Events of `tracing`.

use std::sync::Once;

use jobq_guest::{Context, Result};

use crate::Check;

pub fn tracing(_: Check, _: &Context) -> Result<()> {
    charge(17);
    Ok(())
}

pub fn tracing_subscriber(_: Check, _: &Context) -> Result<()> {
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| {
        let subscriber = tracing_subscriber::fmt().with_ansi(false).finish();
        tracing::subscriber::set_global_default(subscriber).expect("there is no other subscriber");
    });
    charge(17);
    Ok(())
}

pub fn tracing_subscriber_init(_: Check, _: &Context) -> Result<()> {
    tracing_subscriber::fmt().init();
    Ok(())
}

#[tracing::instrument]
fn charge(order: u32) {
    tracing::warn!(amount = 950, currency = "EUR", "card declined");
}
