//! Reads the log of a job as it grows.

use jobq_queue::{Id, Inspector, LogLine, StoreError};

/// A cursor into a job's log.
///
/// If a job has many attempts, the store deletes the oldest attempts with their lines. That shifts the remaining lines,
/// so the cursor remembers the last line that it read as well as its position.
#[derive(Debug, Default)]
pub struct LogReader {
    /// The number of lines that have been read and that the store still has.
    seen: usize,
    last: Option<LogLine>,
    /// The number of lines read so far that were written by the same attempt as `last`, the most recently read line.
    of_last: usize,
}

impl LogReader {
    /// Returns the lines written since the last call.
    pub async fn next(&mut self, store: &dyn Inspector, id: &Id) -> Result<Vec<LogLine>, StoreError> {
        // Start at the last line that was already returned. If a different line is now at that position, the store has
        // deleted older attempts, and the position must be found again.
        let mut lines = store.logs(id, self.seen.saturating_sub(1)).await?;
        if lines.first() == self.last.as_ref() || self.last.is_none() {
            lines.drain(..self.seen.min(1));
        } else {
            lines = store.logs(id, 0).await?;
            self.seen = self.drop_seen(&mut lines);
        }
        self.advance(&lines);
        Ok(lines)
    }

    /// Takes the job's whole log in `lines`, and removes the lines that earlier calls to `next` have returned. Returns
    /// the number of removed lines.
    fn drop_seen(&self, lines: &mut Vec<LogLine>) -> usize {
        let lease = self.last.as_ref().map_or(i64::MIN, |line| line.lease);
        let older = lines.iter().take_while(|line| line.lease < lease).count();
        let same = lines[older..].iter().take_while(|line| line.lease == lease).count();
        let known = older + same.min(self.of_last);
        lines.drain(..known);
        known
    }

    fn advance(&mut self, lines: &[LogLine]) {
        self.seen += lines.len();
        let Some(last) = lines.last() else { return };
        let of_last = lines.iter().filter(|line| line.lease == last.lease).count();
        let continues = self.last.as_ref().is_some_and(|before| before.lease == last.lease);
        self.of_last = if continues { self.of_last + of_last } else { of_last };
        self.last = Some(last.clone());
    }
}

#[cfg(test)]
mod tests {
    use jobq_queue::{LogSource, Timestamp};

    use super::*;

    fn line(lease: i64, message: &str) -> LogLine {
        let time = Timestamp::from_millis(0);
        let message = message.to_owned();
        LogLine { attempt: 1, lease, time, source: LogSource::Log, level: None, message }
    }

    #[test]
    fn a_reader_finds_its_position_again_when_attempts_were_forgotten() {
        let mut reader = LogReader::default();
        reader.advance(&[line(1, "a"), line(2, "b"), line(2, "b")]);
        let mut kept = vec![line(2, "b"), line(2, "b"), line(2, "b"), line(3, "c")];
        assert_eq!(reader.drop_seen(&mut kept), 2);
        assert_eq!(kept, [line(2, "b"), line(3, "c")]);
        let mut kept = vec![line(3, "c")];
        assert_eq!(reader.drop_seen(&mut kept), 0);
        assert_eq!(kept, [line(3, "c")]);
    }

    #[test]
    fn a_reader_counts_the_lines_of_its_last_attempt() {
        let mut reader = LogReader::default();
        reader.advance(&[line(1, "a"), line(1, "b")]);
        reader.advance(&[line(1, "c")]);
        assert_eq!((reader.seen, reader.of_last), (3, 3));
        reader.advance(&[line(2, "d")]);
        assert_eq!((reader.seen, reader.of_last), (4, 1));
    }
}
