// The API for writing handlers.
#ifndef JOBQ_H
#define JOBQ_H

#include "json.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define JOBQ_PRINTF(text, first) __attribute__((format(printf, text, first)))

// One attempt of a job. The strings end with NUL and are valid during the attempt.
struct jobq_job {
    const char *id;       // the same in every attempt; use it as an idempotency key
    const char *job_type;
    const char *payload;  // JSON text
    unsigned attempt;     // the first is 1
    unsigned max_attempts;
};

enum jobq_answer_kind { JOBQ_DONE, JOBQ_RETRY, JOBQ_RETRY_AFTER, JOBQ_FATAL, JOBQ_SNOOZE, JOBQ_STEP_FAILED };

// The most bytes in the name of a step or wait.
#define JOBQ_MAX_NAME 128

// What happens to the job, or to the try of a step. Made by one of the functions below.
struct jobq_answer {
    enum jobq_answer_kind kind;
    char *text;         // the result or the message, from malloc; NULL for JOBQ_SNOOZE
    uint64_t after_ms;  // for JOBQ_RETRY_AFTER and JOBQ_SNOOZE
    // A step's failure is stored with these two, so that the handler can tell failures apart. 0 means none.
    int code;                      // a number of your choice, such as errno
    unsigned status;               // the status of the response; jobq_http_check sets it
    char step[JOBQ_MAX_NAME + 1];  // for JOBQ_STEP_FAILED: the name of the step
};

// Implemented in handler.c.
struct jobq_answer handle(const struct jobq_job *job);

// The job is completed, with this JSON text as its result.
struct jobq_answer jobq_done(const char *format, ...) JOBQ_PRINTF(1, 2);
// The attempt fails, and the job runs again after the backoff of its type.
struct jobq_answer jobq_retry(const char *format, ...) JOBQ_PRINTF(1, 2);
// The attempt fails, and the job runs again after this delay.
struct jobq_answer jobq_retry_after(uint64_t after_ms, const char *format, ...) JOBQ_PRINTF(2, 3);
// The job becomes dead immediately, without further retries.
struct jobq_answer jobq_fatal(const char *format, ...) JOBQ_PRINTF(1, 2);
// Not a failure: the job runs again after this delay, and the attempt isn't counted.
struct jobq_answer jobq_snooze(uint64_t after_ms);

enum jobq_level { JOBQ_DEBUG, JOBQ_INFO, JOBQ_WARN, JOBQ_ERROR };

// Writes a log line; `jobq logs ID` shows it.
void jobq_log(enum jobq_level level, const char *format, ...) JOBQ_PRINTF(2, 3);
// The time left before the host stops this attempt, in milliseconds.
uint64_t jobq_remaining_ms(void);
// Whether this job was cancelled.
bool jobq_is_cancelled(void);
// Reports the progress: a percentage from 0 to 100 and a short message.
void jobq_progress(uint8_t percent, const char *message);

struct jobq_tag {
    const char *name;
    const char *value;
};

// The options of a new job. A field that is zero takes the default of the job's type.
struct jobq_job_options {
    uint64_t in_ms;                    // delays the start, counted from when the job is committed
    uint64_t at_ms;                    // the earliest start, since the Unix epoch; excludes in_ms
    const int32_t *priority;           // -32768 to 32767; higher runs first
    uint32_t max_attempts;             // the number of attempts after which the job is dead
    uint64_t timeout_ms;               // the time limit of each attempt
    const char *key;                   // while an unfinished job of the same type holds this key, nothing is added
    bool replace;                      // take the place of the job that waits with the same key
    uint64_t max_wait_ms;              // with replace: start at most this long after the job was first enqueued
    uint64_t unique_for_ms;            // hold the key this long, even if the job completes earlier
    const char *group;                 // the group for round-robin scheduling and limits
    const struct jobq_tag *tags;       // ends with an entry whose name is NULL
    uint64_t start_within_ms;          // cancel the job if it hasn't started this long after it is due
    const char *const *after;          // ids of jobs that must complete first; ends with NULL
    const char *const *after_settled;  // ids of jobs that must end first, in any way; ends with NULL
    const char *traceparent;           // continue this trace (W3C Trace Context)
};

// Adds a follow-up job. `payload` is JSON text; it and `options` may be NULL.
//
// The job is committed when the innermost running step finishes or, outside steps, when this attempt completes. If that
// never happens, the job is dropped.
//
// Returns the id and sets *error to NULL, or returns NULL and sets *error to the reason. The caller frees either
// string. An attempt may enqueue 10,000 jobs. With one more, the call doesn't return, and the job is dead.
char *jobq_enqueue(const char *job_type, const char *payload, const struct jobq_job_options *options, char **error);

// When the job was enqueued, when this attempt was due, and when it started, in milliseconds since the Unix epoch.
uint64_t jobq_enqueued_at_ms(void);
uint64_t jobq_scheduled_at_ms(void);
uint64_t jobq_started_at_ms(void);
// The current time.
uint64_t jobq_now_ms(void);
// The limits of this attempt: time, memory in bytes, and fuel, which is UINT64_MAX if it isn't limited.
uint64_t jobq_timeout_ms(void);
uint64_t jobq_memory_limit(void);
uint64_t jobq_fuel_limit(void);

struct jobq_header {
    const char *name;
    const char *value;
};

struct jobq_request {
    const char *method;  // such as "GET"
    const char *url;
    const struct jobq_header *headers;  // ends with an entry whose name is NULL; NULL if there are none
    const char *body;    // NULL if there is none
    size_t body_length;
    uint32_t timeout_ms;  // for the whole exchange; 0 for the rest of the attempt
    bool keep_redirects;  // return a redirect as the response instead of following it
};

struct jobq_response {
    unsigned status;
    struct jobq_header *headers;  // names in lower case; ends with an entry whose name is NULL
    char *body;           // followed by NUL
    size_t body_length;
    char *url;            // where it came from, after all redirects
};

// Sends a request to an origin that jobq.toml grants to the job type, and waits for the response. Any status is a
// response. Without a response, returns false and sets *failure to an error for the handler to return: a failed
// connection or a timeout is retried, and a request that is malformed or not granted is fatal.
bool jobq_http_send(const struct jobq_request *request, struct jobq_response *response, struct jobq_answer *failure);
// Whether the status is 2xx. If not, *failure is a retry for 408, 425, 429 and 5xx, after Retry-After if the response has it,
// and fatal for any other.
bool jobq_http_check(const struct jobq_request *request, const struct jobq_response *response, struct jobq_answer *failure);
// The first header with this name, or NULL. The name must be in lower case.
const char *jobq_http_header(const struct jobq_response *response, const char *name);
void jobq_response_free(struct jobq_response *response);

// The work of a step. It returns jobq_done with the step's value, which is any string, or else an error.
typedef struct jobq_answer jobq_work(void *data);

struct jobq_step_options {
    // After how many failed tries the failure is final. 0 means the job's max_attempts, or 1 with `once`.
    uint32_t tries;
    // The job is dead if a try is interrupted, for example by a crash. Such a step can't contain steps.
    bool once;
};

// Runs a step: a part of the job whose outcome outlives the attempt. Returns the outcome that an earlier attempt stored
// under this name, or else calls work(data) and stores its outcome first. `options` may be NULL.
//
// If `work` fails, the step is tried again after the backoff of the job's type, and the attempt ends meanwhile as it
// does in jobq_sleep. The failure is final once `work` has returned jobq_fatal, or has used the step's tries.
//
// The outcome is JOBQ_DONE with the value, or JOBQ_STEP_FAILED with the code, the status and the first 1 KiB of the
// message of the last try's error. The caller frees its text. If you return JOBQ_STEP_FAILED, the step around it fails at
// once, and so does the job.
//
// The value is recorded exactly once, but the effects happen at least once: if an attempt dies during `work`, the next
// one repeats them. Pass jobq_step_key to external systems as an idempotency key.
//
// Steps and waits have names that are unique within the job. A value can have 512 KiB. If the host refuses either, the
// call doesn't return, and the job is dead.
struct jobq_answer jobq_step(const char *name, const struct jobq_step_options *options, jobq_work *work, void *data);
// Whether this job takes the new branch of a change to its workflow. That is false if an earlier attempt went past this
// place before the call was added. Every call with the same id in a job has the same answer.
bool jobq_patched(const char *id);
// Takes the place of jobq_patched once only the new branch is left. Jobs that have taken that branch can't continue
// without one of the two calls. Remove this call when they have all finished.
void jobq_retire_patch(const char *id);
// An idempotency key for a step: the id of the job, a colon, and the name. The caller frees it.
char *jobq_step_key(const struct jobq_job *job, const char *name);
// Waits durably, without occupying a worker. The sleep is a step that stores the wake-up time. Until then, the call
// doesn't return: the host ends the attempt as snoozed, and the next attempt starts from the top. A wait inside
// a step makes the job dead.
void jobq_sleep(const char *name, uint64_t milliseconds);

#define JOBQ_NO_TIMEOUT UINT64_MAX

struct jobq_signal {
    char *value;  // JSON text; free it. NULL if the wait timed out
    bool timed_out;
};

// Waits for the signal with this name. The timeout counts from the first attempt that gets here, and may be
// JOBQ_NO_TIMEOUT. The wait is a step with the same name, so every later attempt gets the same value or timeout. Until
// there is an outcome, the call doesn't return: the attempt ends as it does in jobq_sleep.
//
// If the wait times out, returns false, sets signal->timed_out, and sets *failure to an error for the handler to return.
// That error is fatal, because a retry would see the timeout again.
bool jobq_wait_for_signal(const char *name, uint64_t timeout_ms, struct jobq_signal *signal,
                          struct jobq_answer *failure);

enum jobq_final_status { JOBQ_COMPLETED, JOBQ_DEAD, JOBQ_CANCELLED };

struct jobq_finished_job {
    char *id;
    enum jobq_final_status status;
    char *result;  // JSON text; NULL if the job didn't complete or its result is empty or `null`
    char *error;   // why the job is dead or cancelled; NULL if that isn't known
};

// Waits until `count` jobs have finished, at most 10,000, and describes ids[i] in jobs[i]. Dead and cancelled jobs are
// returned too, so check each status. The wait is a step with this name. While a job is unfinished, the call doesn't
// return: the attempt ends as it does in jobq_sleep.
//
// Each job must have been created by a finished step of this job, or be a dependency whose type is listed in
// `read_results` in jobq.toml. With another id, or if an earlier attempt passed different ids, the job is dead.
void jobq_wait_for_jobs(const char *name, const char *const *ids, size_t count, struct jobq_finished_job *jobs);
// Frees the strings of one job.
void jobq_finished_job_free(struct jobq_finished_job *job);

enum jobq_wait_kind { JOBQ_WAIT_SLEEP, JOBQ_WAIT_SIGNAL, JOBQ_WAIT_JOBS };

// A wait, with the arguments of jobq_sleep, jobq_wait_for_signal or jobq_wait_for_jobs.
struct jobq_wait {
    enum jobq_wait_kind kind;
    const char *name;
    uint64_t ms;                     // the length of a sleep, or the timeout of a signal, which may be JOBQ_NO_TIMEOUT
    const char *const *ids;          // the jobs to wait for
    size_t count;                    // the number of ids
    struct jobq_finished_job *jobs;  // room for `count` jobs; filled in only if this wait is the first
};

struct jobq_first_wait {
    size_t index;               // the position of the wait in the list
    struct jobq_signal signal;  // its outcome, if it is a wait for a signal
};

// Waits until the first of `count` waits is over. Each is a step, and every later attempt gets the same winner. The
// others keep running, and may be passed to a later call. Until one is over, the call doesn't return: the attempt ends
// as it does in jobq_sleep.
//
// If the first is a wait for a signal that has timed out, returns false and sets *failure as jobq_wait_for_signal does.
bool jobq_wait_for_first(const struct jobq_wait *waits, size_t count, struct jobq_first_wait *first,
                         struct jobq_answer *failure);

// Formats a string. The caller frees it.
char *jobq_print(const char *format, ...) JOBQ_PRINTF(1, 2);
char *jobq_format(const char *format, va_list args);

// What is wrong with a member, such as "`n` is not an integer" for json_problem(JSON_BAD, "n", "an integer").
// The caller frees it.
char *json_problem(enum json_found found, const char *key, const char *expected);

#endif
