//! A timeout that has lost to a step doesn't win in a replay. The SDK's own tests cover more cases, with a fake host.

use super::support::project;
use crate::project::TestProject;

/// The step beats the timeout. Only the replay sleeps first, and only its timeout is short.
const CHARGE_IN_TIME: &str = "
import asyncio

async def charge():
    return 'charged'

async def handle(seconds, ctx):
    is_replay = ctx.attempt > 1
    try:
        async with asyncio.timeout(0.05 if is_replay else 86_400):
            if is_replay:
                await asyncio.sleep(seconds)
            winner = await ctx.step('charge', charge)
    except TimeoutError:
        winner = 'expired'
    if not is_replay:
        raise RuntimeError('try again')
    return winner
";

fn charge_in_time() -> TestProject {
    let project = project("backoff = { base = '0s', max = '0s' }");
    project.script("a.py", CHARGE_IN_TIME);
    project
}

#[test]
fn a_timeout_stays_the_loser_if_the_replay_is_slower() {
    let project = charge_in_time();
    let _daemon = project.daemon();
    let job = project.await_status(&project.enqueue("a", "0.2", &["--max-attempts", "2"]), "completed");
    assert!(job["result"].as_str().unwrap().contains("charged"), "{job}");
}

#[test]
fn a_replay_fails_instead_of_letting_the_losing_timeout_win() {
    let project = charge_in_time();
    let _daemon = project.daemon();
    let job = project.await_status(&project.enqueue("a", "86400", &["--max-attempts", "2"]), "dead");
    assert!(job["error"].as_str().unwrap().contains("before the handler had reached step `charge`"), "{job}");
}
