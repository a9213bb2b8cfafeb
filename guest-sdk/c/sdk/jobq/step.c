#include "jobq.h"

#include <inttypes.h>
#include <stdlib.h>

char *jobq_step_key(const struct jobq_job *job, const char *name) {
    return jobq_print("%s:%s", job->id, name);
}

bool jobq_sleep(const char *name, uint64_t milliseconds, struct jobq_answer *failure) {
    struct jobq_step step;
    if (!jobq_step_begin(name, &step, failure))
        return false;
    uint64_t now = jobq_now_ms();
    uint64_t until = now + milliseconds;
    if (step.value) {
        until = strtoull(step.value, NULL, 10);
        free(step.value);
    } else {
        char *value = jobq_print("%" PRIu64, until);
        bool stored = jobq_step_finish(name, value, failure);
        free(value);
        if (!stored)
            return false;
    }
    if (until > now)
        *failure = jobq_snooze(until - now);
    return until <= now;
}
