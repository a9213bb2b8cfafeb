//! Scripts that combine the rules at random, and whose code sometimes changes between attempts.

use fastrand::Rng;

use crate::script::{Attempt, Call, SHORT_MS, Script, Step, Thrown, Wait, WaitKind};

const SCRIPTS: u64 = 120;
const ATTEMPTS: usize = 5;

pub(crate) fn scripts() -> impl Iterator<Item = Script> {
    (0..SCRIPTS).map(|seed| Script { name: format!("seed {seed}"), attempts: Author::new(seed).attempts() })
}

struct Author {
    random: Rng,
    /// How many names have been used.
    names: u32,
}

impl Author {
    fn new(seed: u64) -> Self {
        Self { random: Rng::with_seed(seed), names: 0 }
    }

    fn attempts(mut self) -> Vec<Attempt> {
        let original: Vec<Call> = (0..self.random.u8(2..6)).map(|_| self.call(true)).collect();
        let mut attempts = Vec::new();
        for _ in 0..ATTEMPTS {
            let calls = if self.is_one_in(3) { self.change(original.clone()) } else { original.clone() };
            let signals = (0..2).map(|_| self.old_name()).collect();
            let crash_in = if self.is_one_in(2) { Some(self.old_name()) } else { None };
            attempts.push(Attempt { signals, cancels: !self.is_one_in(3), crash_in, calls, ..Attempt::default() });
        }
        attempts
    }

    /// Adds or removes a call, or gives its name to another.
    fn change(&mut self, mut calls: Vec<Call>) -> Vec<Call> {
        let place = self.random.u8(..u8::try_from(calls.len()).unwrap()).into();
        match self.random.u8(..3) {
            0 => calls.insert(place, self.call(true)),
            1 => _ = calls.remove(place),
            _ => {
                let name = self.old_name();
                calls[place] = match self.random.u8(..3) {
                    0 => Call::Step(Step::new(&name)),
                    1 => Call::Wait { waits: vec![self.wait(&name)] },
                    _ => Call::Retire { name },
                };
            }
        }
        calls
    }

    fn call(&mut self, is_outermost: bool) -> Call {
        self.names += 1;
        let name = self.names.to_string();
        match self.random.u8(..12) {
            0..4 if is_outermost => Call::Wait { waits: vec![self.wait(&name)] },
            4 if is_outermost => Call::Enqueue,
            5 => Call::Patched { name },
            6 => Call::Retire { name },
            _ => {
                let calls =
                    if is_outermost && self.is_one_in(3) { vec![self.call(false), self.call(false)] } else { vec![] };
                let throws = [Thrown::RetryAfter, Thrown::Snooze, Thrown::Fatal].get(usize::from(self.random.u8(..12)));
                let once = calls.is_empty() && self.is_one_in(4);
                Call::Step(Step { name, once, calls, children: self.random.u8(..2).into(), throws: throws.copied() })
            }
        }
    }

    fn wait(&mut self, name: &str) -> Wait {
        match self.random.u8(..5) {
            0 | 1 => Wait::new(WaitKind::Sleep, name, Some(SHORT_MS)),
            2 => Wait::new(WaitKind::Signal, name, Some(SHORT_MS)),
            3 => Wait::new(WaitKind::Signal, name, None),
            _ => Wait::new(WaitKind::Jobs, name, None),
        }
    }

    fn old_name(&mut self) -> String {
        self.random.u32(1..=self.names).to_string()
    }

    fn is_one_in(&mut self, count: u8) -> bool {
        self.random.u8(..count) == 0
    }
}
