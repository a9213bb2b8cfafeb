// The calls between step.c and its host, which is host.c or, in tests, fake.c. Handlers use jobq.h.
#ifndef JOBQ_HOST_H
#define JOBQ_HOST_H

#include "jobq.h"

// Runs the handler, with no step open.
struct jobq_answer step_run_handler(const struct jobq_job *job);

// Like the functions of jobq.h with the same suffix, but unaware of which step is open.
bool host_step_begin(const char *name, struct jobq_step *step, struct jobq_answer *failure);
bool host_step_finish(const char *name, const char *value, struct jobq_answer *failure);
bool host_step_forget(const char *name, struct jobq_answer *failure);
// Sets *value to NULL if the wait timed out.
bool host_wait_for_signal(const char *name, uint64_t timeout_ms, char **value, struct jobq_answer *failure);
// `step` owns the job; with NULL, the attempt does. Neither `payload` nor `options` is NULL.
char *host_enqueue(const char *step, const char *job_type, const char *payload, const struct jobq_job_options *options,
                   char **error);

#endif
