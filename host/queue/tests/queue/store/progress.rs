//! Log lines and progress of running attempts.

use jobq_queue::{Claimed, LogCursor, LogLine, LogSource, Progress, Status, Timestamp, WriteContext};

use super::{Queue, line, receipt};

pub(crate) fn progress(claimed: &Claimed, percent: u8, message: &str) -> Progress {
    Progress { lease: claimed.lease.clone(), lines: vec![], progress: Some((percent, message.into())) }
}

fn progress_with(claimed: &Claimed, lines: &[&str]) -> Progress {
    Progress { lease: claimed.lease.clone(), lines: lines.iter().map(|text| line(text)).collect(), progress: None }
}

#[test]
async fn progress_and_log_lines_are_visible_while_the_attempt_runs() {
    let queue = Queue::fresh();
    let watch = queue.other_jobs().await;
    let claimed = queue.running().await;
    queue
        .store
        .save_progress(
            WriteContext::local(),
            vec![progress(&claimed, 40, "almost"), progress_with(&claimed, &["one", "two"])],
        )
        .await
        .unwrap();
    queue.store.save_progress(WriteContext::local(), vec![progress_with(&claimed, &["three"])]).await.unwrap();
    let stored = queue.job(&claimed.id).await;
    assert_eq!((stored.progress, stored.status), (Some((40, "almost".into())), Status::Running));
    let lines = queue.store.logs(&claimed.id, LogCursor::default()).await.unwrap().lines;
    let texts: Vec<&str> = lines.iter().map(|line| line.message.as_str()).collect();
    assert_eq!(texts, ["one", "two", "three"]);
    assert!(lines.iter().all(|line| (line.attempt, line.lease) == (1, claimed.lease.token)));
    watch.are_unchanged(&queue).await;
}

#[test]
async fn log_lines_come_back_unchanged_after_those_skipped() {
    let queue = Queue::fresh();
    let claimed = queue.running().await;
    let written: Vec<LogLine> = [
        (LogSource::Log, Some("debug")),
        (LogSource::Log, Some("error")),
        (LogSource::Log, Some(LogLine::DENIAL)),
        (LogSource::Stdout, None),
        (LogSource::Stderr, None),
    ]
    .into_iter()
    .zip(0..)
    .map(|((source, level), number)| LogLine {
        source,
        level,
        attempt: 1,
        lease: claimed.lease.token,
        time: Timestamp::from_millis(number),
        message: format!("\0{number} 🦀"),
    })
    .collect();
    let entry = Progress { lease: claimed.lease.clone(), lines: written.clone(), progress: None };
    queue.store.save_progress(WriteContext::local(), vec![entry]).await.unwrap();
    for skip in [0, 1, 3, 4, 5, usize::MAX] {
        let expected = written.get(skip..).unwrap_or_default();
        assert_eq!(queue.store.logs(&claimed.id, LogCursor::Skip(skip)).await.unwrap().lines, expected, "after {skip}");
    }
}

#[test]
async fn a_denial_in_the_log_flags_only_its_own_attempt() {
    let queue = Queue::fresh();
    let other = queue.in_state(Status::Completed).await;
    let first = queue.in_state(Status::Failed).await;
    let second = queue.claim(1).await.remove(0);
    let mut entry = progress_with(&second, &["denied /data"]);
    entry.lines[0].level = Some(LogLine::DENIAL);
    queue.store.save_progress(WriteContext::local(), vec![entry]).await.unwrap();
    queue.store.complete(receipt(&second), String::new(), vec![]).await.unwrap();
    for (id, expected) in [(&first.id, &[false, true][..]), (&other.id, &[false])] {
        let attempts = queue.store.attempts(id).await.unwrap();
        assert_eq!(attempts.iter().map(|attempt| attempt.denied).collect::<Vec<_>>(), expected);
    }
}

#[test]
async fn a_second_attempt_appends_to_the_log_of_the_first() {
    let queue = Queue::fresh();
    let first = queue.in_state(Status::Failed).await;
    let second = queue.claim(1).await.remove(0);
    queue.store.save_progress(WriteContext::local(), vec![progress_with(&second, &["again"])]).await.unwrap();
    queue.store.complete(receipt(&second), String::new(), vec![]).await.unwrap();
    let lines = queue.store.logs(&first.id, LogCursor::default()).await.unwrap().lines;
    let reported: Vec<(u32, &str)> = lines.iter().map(|line| (line.attempt, line.message.as_str())).collect();
    assert_eq!(reported, [(1, "goodbye"), (2, "again"), (2, "goodbye")]);
}

#[test]
async fn a_stale_lease_saves_no_progress() {
    let queue = Queue::fresh();
    let stale = queue.in_state(Status::Dead).await;
    let good = queue.running().await;
    let before = (queue.job(&stale.id).await, queue.store.logs(&stale.id, LogCursor::default()).await.unwrap().lines);
    let entries = vec![progress(&stale, 1, "no"), progress_with(&stale, &["no"]), progress_with(&good, &["yes"])];
    queue.store.save_progress(WriteContext::local(), entries).await.unwrap();
    assert_eq!(
        (queue.job(&stale.id).await, queue.store.logs(&stale.id, LogCursor::default()).await.unwrap().lines),
        before
    );
    assert_eq!(queue.store.logs(&good.id, LogCursor::default()).await.unwrap().lines.len(), 1);
}
