// A host for native tests. It keeps the steps of the job, so that another attempt resumes where the previous one ended.
#ifndef JOBQ_FAKE_H
#define JOBQ_FAKE_H

#include "jobq.h"

// An expected request and its response. Each is used once.
struct fake_exchange {
    const char *request;  // method and URL, such as "GET https://api.example.com/rate"
    const char *body;     // what it must send; NULL for anything
    unsigned status;      // 0 if the connection fails
    const struct jobq_header *headers;  // ends with an entry whose name is NULL; NULL if there are none
    const char *response;  // the body; NULL if there is none
};

struct fake {
    struct fake_exchange *exchanges;  // ends with an entry whose request is NULL
    const char *crash_after;  // the attempt ends when this step is stored
    const char *crash_in;     // the attempt ends just before this step is stored
    uint64_t now_ms;
    bool cancelled;
    unsigned requests;        // the number that was sent
    unsigned follow_ups;      // the number of jobs committed by finished steps and completed attempts
    const char *waiting_for;  // the first wait other than a sleep that ended the last attempt, or NULL
    char logged[1024];        // the last log line
};
extern struct fake fake;

// Runs the next attempt of the job. A sleep, wait or crash ends it at once; after a crash, the answer is a retry that
// says so. A snooze advances the clock, unless it comes from a wait.
//
// A step has 3 tries by default. One that fails ends the attempt with a snooze for its backoff, which is one second.
struct jobq_answer fake_attempt(const char *payload);
// Does to the steps what `jobq retry` does: the next attempt tries a failed step again, unless another step or wait has
// begun since it failed.
void fake_retry_job(void);
// Resets the fake for a new job.
void fake_reset(void);

// These supply the outcomes of waits, before or between attempts. The first outcome of a signal or job wins. In a
// race, signals and jobs win in the order of the list, and then the earliest deadline.

// Sends a signal. `value` is JSON text; NULL is `null`.
void fake_send_signal(const char *name, const char *value);
// Makes the wait for this signal time out, or ends the sleep with this name. The test aborts if that wait has no timeout.
void fake_time_out(const char *name);
// Ends a child or parent. `text` is the result of a completed job, as JSON, or the error of another; it may be NULL.
void fake_finish_job(const char *id, enum jobq_final_status status, const char *text);
// Lets the job wait for this id, like a dependency whose type is listed in `read_results`.
void fake_add_parent(const char *id);
// The id of a committed follow-up job, or NULL if there are too few. Jobs are indexed from 0, in the order they were
// enqueued.
const char *fake_follow_up_id(unsigned index);

#endif
