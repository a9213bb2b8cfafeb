//! `jobq top`: a live view of the queue in the terminal.

mod frame;
mod screen;

use std::io::{self, Read};
use std::time::Duration;

use anyhow::Context as _;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};

use self::frame::Facts;
use self::screen::Screen;
use super::status;
use crate::args::parse;
use crate::context::{Access, Context};
use crate::exit::Code;
use crate::print::output::Format;
use crate::print::terminal;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Shows job counts, throughput and running jobs. Press `q` to quit.

If stdout isn't a terminal, it prints the same output as `jobq status` and
exits.

Examples:
  jobq top
  jobq top --config /etc/jobq/jobq.toml
  jobq top --every 5s";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The refresh interval, at least 200ms
    #[arg(long, value_name = "TIME", default_value = "1s", value_parser = parse::duration)]
    every: Duration,
}

/// A shorter `--every` is raised to this.
const MIN_INTERVAL: Duration = Duration::from_millis(200);

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    if context.format() != Format::Table || !terminal::moves_cursor(&io::stdout()) {
        return status::run(context);
    }
    context.call(Access::Read, async |client| {
        let listen = |kind| signal(kind).context("cannot listen for signals");
        let mut resized = listen(SignalKind::window_change())?;
        let mut interrupted = listen(SignalKind::interrupt())?;
        let mut terminated = listen(SignalKind::terminate())?;
        let mut ticks = interval(args.every.max(MIN_INTERVAL));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);

        // The first read comes before the switch to the alternate screen, so that an error stays visible.
        let mut facts = Facts::read(client).await?;
        let screen = Screen::enter();
        let mut keys = keys();
        loop {
            screen.draw(&facts.lines(client.name(), terminal::height().unwrap_or(24)));
            let next = async {
                ticks.tick().await;
                Facts::read(client).await
            };
            tokio::select! {
                read = next => facts = read?,
                _ = resized.recv() => {}
                Some(key) = keys.recv() => {
                    if matches!(key, b'q' | b'Q' | ESCAPE) {
                        break;
                    }
                }
                _ = interrupted.recv() => break,
                _ = terminated.recv() => break,
            }
        }
        Ok(Code::Ok)
    })
}

const ESCAPE: u8 = 0x1b;

/// Spawns a thread that reads key presses from stdin, and returns a channel that receives them. A read from stdin can't
/// be interrupted, so the thread may run until the process exits.
fn keys() -> mpsc::UnboundedReceiver<u8> {
    let (sender, keys) = mpsc::unbounded_channel();
    std::thread::spawn(move || io::stdin().lock().bytes().map_while(Result::ok).try_for_each(|key| sender.send(key)));
    keys
}
