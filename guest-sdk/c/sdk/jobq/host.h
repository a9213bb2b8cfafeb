// The calls between step.c and its host, which is host.c or, in tests, fake.c. Handlers use jobq.h.
#ifndef JOBQ_HOST_H
#define JOBQ_HOST_H

#include "jobq.h"

// Runs the handler, with no step open.
struct jobq_answer step_run_handler(const struct jobq_job *job);

// A failure that an earlier attempt has moved past. The caller frees the strings.
struct host_failure {
    char *message;
    char *details;
    char *caught_by;  // the step or wait with which the handler went on
};

// Like the functions of jobq.h with the same suffix, but unaware of which steps are open or have failed.

// Returns true for a replayed failure too, and then sets step->failed and *caught.
bool host_step_begin(const char *name, struct jobq_step *step, struct host_failure *caught, struct jobq_answer *failure);
bool host_step_finish(const char *name, const char *value, struct jobq_answer *failure);
bool host_step_forget(const char *name, struct jobq_answer *failure);
bool host_step_fail(const char *name, const char *message, const char *details, struct jobq_answer *failure);
// Lets the next attempt run a failed step again.
bool host_step_retry(const char *name, struct jobq_answer *failure);
void host_sleep(const char *name, uint64_t milliseconds);
// `count` isn't 0, and *first is zeroed. Returns true for a timeout too.
bool host_wait_for_first(const struct jobq_wait *waits, size_t count, struct jobq_first_wait *first,
                         struct jobq_answer *failure);
// `step` owns the job; with NULL, the attempt does. Neither `payload` nor `options` is NULL.
char *host_enqueue(const char *step, const char *job_type, const char *payload, const struct jobq_job_options *options,
                   char **error);

#endif
