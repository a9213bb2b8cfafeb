"""The values that handlers and clients exchange: payloads, results, durations and new jobs."""
