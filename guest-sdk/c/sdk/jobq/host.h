// The calls between step.c and host.c, which converts them for the bindings. Handlers use jobq.h.
#ifndef JOBQ_HOST_H
#define JOBQ_HOST_H

#include "jobq.h"

// Runs the handler. If that returns the failure of a step, the answer is fatal.
struct jobq_answer step_run_handler(const struct jobq_job *job);

enum host_step_state { HOST_STEP_OPEN, HOST_STEP_ENDED, HOST_STEP_BACKOFF };

// The functions of the interface `workflow` in wit/handler.wit. A call that the host refuses ends the attempt, and doesn't
// return. `parent` is the running step, or NULL.

// For HOST_STEP_ENDED, sets *outcome to JOBQ_DONE or JOBQ_STEP_FAILED, without the name of the step.
enum host_step_state host_step_begin(const char *name, const char *parent, bool once, struct jobq_answer *outcome);
void host_step_finish(const char *name, const char *value);
// Returns whether the failure is final, and then sets *outcome as host_step_begin does. `tries` is 0 for the default.
bool host_step_fail(const char *name, const struct jobq_answer *failure, uint32_t tries, struct jobq_answer *outcome);
// Returns once the next try of a step is due.
void host_await_backoff(const char *name);
bool host_patched(const char *id, const char *parent);
void host_retire_patch(const char *id, const char *parent);
_Noreturn void host_abort(const char *message);
// `count` isn't 0, and *first is zeroed.
void host_wait_for_first(const struct jobq_wait *waits, size_t count, struct jobq_first_wait *first);

// `step` owns the job; with NULL, the attempt does. Neither `payload` nor `options` is NULL.
char *host_enqueue(const char *step, const char *job_type, const char *payload, const struct jobq_job_options *options,
                   char **error);

#endif
