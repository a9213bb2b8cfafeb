//! Snoozes until the job reaches a given age. The age comes from the job's id, because attempts share no state.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use jobq_guest::{Result, fatal, log, snooze};

/// Returns a snooze while the job is younger than `age`, and `Ok` after that.
pub(crate) fn until_old(age: Duration, job_id: &str) -> Result<()> {
    let Some(enqueued_at) = enqueue_time(job_id) else {
        return Err(fatal(format!("the id {job_id:?} is not a UUIDv7, so the age of this job is unknown")));
    };
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let remaining = (enqueued_at + age).saturating_sub(now);
    if remaining.is_zero() {
        return Ok(());
    }
    log::info!("snoozing for another {} ms", remaining.as_millis());
    Err(snooze(remaining))
}

/// Reads the time since the Unix epoch from a UUIDv7, whose first 48 bits count milliseconds.
fn enqueue_time(job_id: &str) -> Option<Duration> {
    let (high, rest) = job_id.split_once('-')?;
    let (low, rest) = rest.split_once('-')?;
    if high.len() != 8 || low.len() != 4 || !rest.starts_with('7') {
        return None;
    }
    let millis = u64::from_str_radix(&format!("{high}{low}"), 16).ok()?;
    Some(Duration::from_millis(millis))
}

#[cfg(test)]
mod tests {
    use jobq_guest::Error;

    use super::*;

    #[test]
    fn reads_the_age_from_the_id() {
        assert_eq!(enqueue_time("019a0000-0001-7abc-8def-0123456789ab"), Some(Duration::from_millis(0x019a_0000_0001)));
        for id in ["", "17", "019a0000-0001-4abc-8def-0123456789ab", "zzzzzzzz-0001-7abc-8def-0123456789ab"] {
            assert_eq!(enqueue_time(id), None, "{id}");
        }
    }

    #[test]
    fn snoozes_until_the_job_is_old_enough() {
        let old = "00000000-0001-7abc-8def-0123456789ab";
        assert_eq!(until_old(Duration::from_secs(1), old), Ok(()));
        let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        let Err(Error::Snooze(remaining)) = until_old(since_1970 + Duration::from_secs(10), old) else {
            panic!("the job did not snooze")
        };
        assert!(remaining > Duration::from_secs(8) && remaining < Duration::from_secs(11), "{remaining:?}");
        assert!(matches!(until_old(Duration::ZERO, "job-1"), Err(Error::Fatal(_))));
    }
}
