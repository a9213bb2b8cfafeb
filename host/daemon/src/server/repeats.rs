//! Lets a repeated request wait for the work of an earlier one, or get the response that the earlier one missed.
//!
//! Loading code can take longer than a proxy waits. A request takes the place of an identical one from the same client
//! if it has the same `Idempotency-Key`, or if nobody is waiting for that one.

use std::time::{Duration, Instant};

use axum::body::Bytes;
use axum::http::{Response, StatusCode};
use jobq_queue::Digest;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::problem::Problem;
use super::request::access::Client;

/// How long a response is kept for a repeat.
const KEPT_FOR: Duration = Duration::from_secs(15 * 60);

/// The most responses that are kept. With [`MAX_KEPT_BYTES`], this limits their memory to 32 MiB.
const MAX_KEPT: usize = 128;

/// The most responses that are kept for one client, so that it can't push out those of the others.
const MAX_KEPT_PER_CLIENT: usize = 32;

/// The size of the largest response that is kept.
const MAX_KEPT_BYTES: usize = 256 << 10;

/// Carries a response to everyone who waits for it. It holds `None` while the work is running.
type Channel = watch::Sender<Option<Response<Bytes>>>;

/// The requests that are running, and those whose responses are kept, in the order in which they began or ended.
#[derive(Default)]
pub(super) struct Repeats(Mutex<Vec<Entry>>);

/// What tells one request from another.
pub(super) struct Identity {
    pub(super) client: Client,
    /// The hash of everything in the request that decides what it does.
    pub(super) digest: Digest,
    /// The hash of its `Idempotency-Key`.
    pub(super) key: Option<Digest>,
    pub(super) is_dry_run: bool,
}

struct Entry {
    request: Identity,
    channel: Channel,
    state: State,
}

enum State {
    Running,
    Ended {
        at: Instant,
        /// Whether a repeat without the key may have the response: nobody has received it, and it reports no change. A
        /// change may have been undone since, so a request for it has to run again.
        is_unclaimed: bool,
    },
}

/// The work of a request that is running. Cheap to clone.
#[derive(Clone)]
pub(super) struct Work(Channel);

/// One connection's wait for a response.
pub(super) struct Waiter(watch::Receiver<Option<Response<Bytes>>>);

impl Repeats {
    /// Returns the wait for the response to `request`. Unless it repeats another, this also returns its work, which the
    /// caller must carry out and [`finish`](Self::finish).
    ///
    /// Fails if the request's key belongs to a different request.
    pub(super) fn enter(&self, request: Identity) -> Result<(Waiter, Option<Work>), Problem> {
        let mut entries = self.0.lock();
        entries.retain(Entry::is_needed);
        let position = |fits: &dyn Fn(&Entry) -> bool| {
            entries.iter().position(|entry| entry.request.client == request.client && fits(entry))
        };
        let with_key = position(&|entry| request.key.is_some() && entry.request.key == request.key);
        let unclaimed = position(&|entry| entry.request.digest == request.digest && entry.is_unclaimed());

        let Some(index) = with_key.or(unclaimed) else {
            let (channel, response) = watch::channel(None);
            entries.push(Entry { request, channel: channel.clone(), state: State::Running });
            return Ok((Waiter(response), Some(Work(channel))));
        };
        let earlier = &mut entries[index];
        if earlier.request.digest != request.digest {
            return Err(Problem::key_conflict());
        }
        earlier.request.key = request.key;
        earlier.claim();
        Ok((Waiter(earlier.channel.subscribe()), None))
    }

    /// Sends the response of `work` to those who wait for it, and keeps it for a repeat.
    pub(super) fn finish(&self, work: &Work, response: Response<Bytes>) {
        let is_success = response.status().is_success();
        // Other errors are quick to find again, or may not happen again.
        let is_result = is_success || response.status() == StatusCode::UNPROCESSABLE_ENTITY;
        let is_kept = is_result && response.body().len() <= MAX_KEPT_BYTES;

        let mut entries = self.0.lock();
        work.0.send_replace(Some(response));
        let Some(index) = entries.iter().position(|entry| entry.channel.same_channel(&work.0)) else { return };
        let Entry { request, channel, .. } = entries.remove(index);
        let client = request.client.clone();
        let is_change = is_success && !request.is_dry_run;
        if is_change {
            // What an earlier dry run has found is out of date.
            entries.iter_mut().filter(|entry| entry.request.client == client).for_each(Entry::claim);
        }
        if is_kept {
            let state = State::Ended { at: Instant::now(), is_unclaimed: !is_change && !work.is_awaited() };
            entries.push(Entry { request, channel, state });
        }

        entries.retain(Entry::is_needed);
        keep_latest(&mut entries, MAX_KEPT_PER_CLIENT, |entry| entry.request.client == client);
        keep_latest(&mut entries, MAX_KEPT, |_| true);
    }
}

/// Removes the oldest of the selected responses, until at most `max` of them are left.
fn keep_latest(entries: &mut Vec<Entry>, max: usize, is_selected: impl Fn(&Entry) -> bool) {
    let is_counted = |entry: &Entry| matches!(entry.state, State::Ended { .. }) && is_selected(entry);
    let excess = entries.iter().filter(|entry| is_counted(entry)).count().saturating_sub(max);
    entries.extract_if(.., |entry| is_counted(entry)).take(excess).for_each(drop);
}

impl Entry {
    /// Returns whether an identical request may take this one's place without having its key.
    fn is_unclaimed(&self) -> bool {
        match self.state {
            State::Running => self.channel.receiver_count() == 0,
            State::Ended { is_unclaimed, .. } => is_unclaimed,
        }
    }

    /// Reserves a kept response for the requests that have its key.
    fn claim(&mut self) {
        if let State::Ended { is_unclaimed, .. } = &mut self.state {
            *is_unclaimed = false;
        }
    }

    fn is_needed(&self) -> bool {
        match self.state {
            State::Running => true,
            State::Ended { at, is_unclaimed } => {
                (is_unclaimed || self.request.key.is_some()) && at.elapsed() < KEPT_FOR
            }
        }
    }
}

impl Work {
    /// Returns whether a client is waiting for the response right now.
    pub(super) fn is_awaited(&self) -> bool {
        self.0.receiver_count() > 0
    }
}

impl Waiter {
    /// Waits until the work has finished.
    pub(super) async fn response(mut self) -> Result<Response<Bytes>, Problem> {
        let response = self.0.wait_for(Option::is_some).await.ok().and_then(|response| response.clone());
        response.ok_or_else(Problem::aborted)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use jobq_config::AccessToken;

    use super::*;

    fn request(token: &str, body: &str, key: Option<&str>) -> Identity {
        let access = AccessToken { sha256: Digest::of(token.as_bytes()).0, roles: Vec::new(), types: None };
        Identity {
            client: Client::Known { name: token.into(), token: access, tenant_since: None },
            digest: Digest::of(body.as_bytes()),
            key: key.map(|key| Digest::of(key.as_bytes())),
            is_dry_run: body.starts_with("dry"),
        }
    }

    fn response(status: u16, len: usize) -> Response<Bytes> {
        Response::builder().status(status).body(vec![0; len].into()).unwrap()
    }

    /// Carries out a request whose client has disconnected.
    fn miss(repeats: &Repeats, request: Identity, response: Response<Bytes>) {
        let work = repeats.enter(request).unwrap().1.unwrap();
        repeats.finish(&work, response);
    }

    /// Returns the status of the kept response that `request` gets, or `None` if it has to run.
    fn kept(repeats: &Repeats, request: Identity) -> Option<u16> {
        let (waiter, work) = repeats.enter(request).unwrap();
        if let Some(work) = work {
            repeats.finish(&work, response(500, 0));
            return None;
        }
        Some(waiter.response().now_or_never().unwrap().unwrap().status().as_u16())
    }

    #[test]
    fn a_running_request_is_joined_with_its_key_or_once_nobody_waits_for_it() {
        let repeats = Repeats::default();
        let (first, work) = repeats.enter(request("ana", "a", Some("k"))).unwrap();
        let work = work.unwrap();
        assert!(repeats.enter(request("ana", "a", Some("k"))).unwrap().1.is_none());
        assert_eq!(kept(&repeats, request("ana", "a", None)), None);

        drop(first);
        assert!(!work.is_awaited());
        assert_eq!(kept(&repeats, request("bob", "a", Some("k"))), None);
        assert_eq!(kept(&repeats, request("ana", "b", None)), None);
        let (repeat, again) = repeats.enter(request("ana", "a", None)).unwrap();
        assert!(again.is_none() && work.is_awaited());
        repeats.finish(&work, response(201, 0));
        assert_eq!(repeat.response().now_or_never().unwrap().unwrap().status(), 201);
    }

    #[test]
    fn a_change_is_reported_again_only_for_its_key() {
        let repeats = Repeats::default();
        miss(&repeats, request("ana", "a", Some("k")), response(201, 0));
        assert_eq!(kept(&repeats, request("ana", "a", None)), None);
        assert_eq!(kept(&repeats, request("ana", "a", Some("other"))), None);
        assert_eq!(kept(&repeats, request("ana", "a", Some("k"))), Some(201));
        assert_eq!(kept(&repeats, request("ana", "a", Some("k"))), Some(201));
        assert!(repeats.enter(request("ana", "b", Some("k"))).is_err_and(|problem| problem.status == 409));
    }

    #[test]
    fn a_missed_dry_run_or_load_error_is_reported_once_and_only_until_the_next_change() {
        let repeats = Repeats::default();
        for (body, status) in [("dry", 200), ("broken", 422)] {
            miss(&repeats, request("ana", body, None), response(status, 0));
            assert_eq!(kept(&repeats, request("ana", body, None)), Some(status));
            assert_eq!(kept(&repeats, request("ana", body, None)), None);

            miss(&repeats, request("ana", body, None), response(status, 0));
            miss(&repeats, request("ana", "a", None), response(201, 0));
            assert_eq!(kept(&repeats, request("ana", body, None)), None);
        }
    }

    #[test]
    fn a_request_that_failed_for_another_reason_runs_again() {
        let repeats = Repeats::default();
        for status in [409, 503] {
            miss(&repeats, request("ana", "a", Some("k")), response(status, 0));
            assert_eq!(kept(&repeats, request("ana", "a", Some("k"))), None);
        }
    }

    #[test]
    fn kept_responses_are_limited_in_size_in_number_and_for_each_client() {
        let repeats = Repeats::default();
        miss(&repeats, request("ana", "a", Some("large")), response(201, MAX_KEPT_BYTES + 1));
        assert_eq!(kept(&repeats, request("ana", "a", Some("large"))), None);

        miss(&repeats, request("ana", "a", Some("k")), response(201, 0));
        for number in 0..MAX_KEPT {
            miss(&repeats, request("busy", "a", Some(&number.to_string())), response(201, 0));
        }
        assert_eq!(repeats.0.lock().len(), 1 + MAX_KEPT_PER_CLIENT);
        assert_eq!(kept(&repeats, request("ana", "a", Some("k"))), Some(201));

        for number in 0..MAX_KEPT {
            miss(&repeats, request(&number.to_string(), "a", Some("k")), response(201, 0));
        }
        assert_eq!(repeats.0.lock().len(), MAX_KEPT);
    }
}
