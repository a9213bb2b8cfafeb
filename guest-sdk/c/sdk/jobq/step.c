// The part of steps that is the same on every host. It tracks the open steps, because the innermost one owns the jobs
// that are enqueued, and the failed steps, because the one whose failure ends the attempt has to run again.

#include "host.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// Separates the names in a list of steps.
#define SEPARATOR "\x1f"

struct failed_step {
    char *name;
    char *message;
    // The steps that have to run again in order to retry this one: itself, and those inside it that failed likewise.
    char *retried;
    // The step or wait with which an earlier attempt went on, until this attempt has reached it too; otherwise NULL.
    char *unreached;
    struct failed_step *earlier;
};

static struct failed_step *last_failed;

struct open_step {
    char *name;
    bool has_jobs;
    const struct failed_step *failed_before;  // last_failed when the step began
    struct open_step *outer;
};

static struct open_step *innermost;

static void open_step(const char *name) {
    struct open_step *step = malloc(sizeof *step);
    if (!step)
        abort();
    *step = (struct open_step){.name = jobq_print("%s", name), .failed_before = last_failed, .outer = innermost};
    innermost = step;
}

// Returns the pointer to an open step, or the null pointer at the end of the list.
static struct open_step **find_open(const char *name) {
    struct open_step **link = &innermost;
    while (*link && strcmp((*link)->name, name) != 0)
        link = &(*link)->outer;
    return link;
}

static void close_step(const char *name) {
    struct open_step **link = find_open(name);
    struct open_step *step = *link;
    if (!step)
        return;
    *link = step->outer;
    free(step->name);
    free(step);
}

// Takes ownership of the strings of `step`.
static void add_failed(struct failed_step step) {
    step.earlier = last_failed;
    if (!(last_failed = malloc(sizeof *last_failed)))
        abort();
    *last_failed = step;
}

static void clear_failed(void) {
    while (last_failed) {
        struct failed_step *step = last_failed;
        last_failed = step->earlier;
        free(step->name);
        free(step->message);
        free(step->retried);
        free(step->unreached);
        free(step);
    }
}

// Records that the handler has reached a step or wait.
static void reach(const char *name) {
    for (struct failed_step *step = last_failed; step; step = step->earlier) {
        if (step->unreached && strcmp(step->unreached, name) == 0) {
            free(step->unreached);
            step->unreached = NULL;
        }
    }
}

// The caller frees the message.
static char *message_of(const struct jobq_answer *answer) {
    if (answer->kind == JOBQ_SNOOZE)
        return jobq_print("snoozed for %llu ms", (unsigned long long)answer->after_ms);
    return jobq_print("%s", answer->text);
}

// Whether `message` is `cause`, or ends with it after ": ".
static bool is_caused_by(const char *message, const char *cause) {
    if (strlen(message) < strlen(cause))
        return false;
    size_t context = strlen(message) - strlen(cause);
    bool is_separate = context == 0 || (context >= 2 && strncmp(message + context - 2, ": ", 2) == 0);
    return is_separate && strcmp(message + context, cause) == 0;
}

// Of the steps that failed after `before`, finds the one whose failure has this message, or else the longest part of its
// end. Of equal failures, only the last is meant, because the handler has moved past the others.
static const struct failed_step *behind(const char *message, const struct failed_step *before) {
    const struct failed_step *found = NULL;
    for (const struct failed_step *step = last_failed; step != before; step = step->earlier) {
        if (is_caused_by(message, step->message) && (!found || strlen(step->message) > strlen(found->message)))
            found = step;
    }
    return found;
}

// Whether a list of steps contains this name.
static bool is_listed(const char *name, const char *names) {
    char *list = jobq_print(SEPARATOR "%s" SEPARATOR, names);
    char *entry = jobq_print(SEPARATOR "%s" SEPARATOR, name);
    bool is_found = strstr(list, entry);
    free(list);
    free(entry);
    return is_found;
}

// Of the listed steps, finds one whose failure is replayed, and after which the handler hasn't gone on as before.
static const struct failed_step *find_diverged(const char *names) {
    const struct failed_step *step = last_failed;
    while (step && !(step->unreached && is_listed(step->name, names)))
        step = step->earlier;
    return step;
}

// Returns what to end the attempt with, given the handler's error. If that is the failure of a step, the step runs again
// in the next attempt.
static struct jobq_answer end_with_error(struct jobq_answer error) {
    char *message = message_of(&error);
    const struct failed_step *step = behind(message, NULL);
    free(message);
    if (!step)
        return error;
    const struct failed_step *diverged = find_diverged(step->retried);
    // Running the step again could repeat what the handler has done instead.
    if (diverged) {
        return jobq_fatal("step `%s` failed in an earlier attempt and the handler went on to `%s`, but this time it "
                          "didn't; handle a replayed failure from jobq_step_begin like the first one; "
                          "`jobq retry ID --from %s` runs the step again: %s",
                          diverged->name, diverged->unreached, diverged->name, diverged->message);
    }
    char *name = strtok(step->retried, SEPARATOR);
    while (name && host_step_retry(name, &error))
        name = strtok(NULL, SEPARATOR);
    return error;
}

struct jobq_answer step_run_handler(const struct jobq_job *job) {
    while (innermost)
        close_step(innermost->name);
    clear_failed();
    struct jobq_answer answer = handle(job);
    if (answer.kind != JOBQ_DONE)
        return end_with_error(answer);
    // The jobs of such a step would be dropped, although they may have been meant for the attempt.
    for (const struct open_step *step = innermost; step; step = step->outer) {
        if (step->has_jobs) {
            free(answer.text);
            return jobq_fatal("jobs were enqueued in step `%s`, which never ended: call jobq_step_finish to commit "
                              "them, or jobq_step_fail_with to drop them", step->name);
        }
    }
    return answer;
}

// Records that a step has failed in an earlier attempt, and returns its error. Takes ownership of the strings.
static struct jobq_answer replay(const char *name, struct host_failure caught) {
    // These defaults remain if the host has dropped the details.
    int kind = JOBQ_RETRY;
    unsigned long long after_ms = 0;
    int names_at = 0;
    sscanf(caught.details, "%d %llu;%n", &kind, &after_ms, &names_at);
    struct jobq_answer error = {kind, kind == JOBQ_SNOOZE ? NULL : jobq_print("%s", caught.message), after_ms};
    add_failed((struct failed_step){
        .name = jobq_print("%s", name),
        .message = caught.message,
        .retried = jobq_print("%s", names_at > 0 ? caught.details + names_at : name),
        .unreached = caught.caught_by,
    });
    free(caught.details);
    return error;
}

bool jobq_step_begin(const char *name, struct jobq_step *step, struct jobq_answer *failure) {
    reach(name);
    *step = (struct jobq_step){0};
    struct host_failure caught;
    if (!host_step_begin(name, step, &caught, failure))
        return false;
    if (step->failed) {
        *failure = replay(name, caught);
        return false;
    }
    if (!step->value)
        open_step(name);
    return true;
}

bool jobq_step_finish(const char *name, const char *value, struct jobq_answer *failure) {
    close_step(name);
    return host_step_finish(name, value, failure);
}

void jobq_step_fail_with(const char *name, struct jobq_answer *failure) {
    char *message = message_of(failure);
    const struct open_step *open = *find_open(name);
    const struct failed_step *nested = open ? behind(message, open->failed_before) : NULL;
    char *retried = nested ? jobq_print("%s" SEPARATOR "%s", nested->retried, name) : jobq_print("%s", name);
    close_step(name);
    add_failed((struct failed_step){.name = jobq_print("%s", name), .message = message, .retried = retried});

    // A replayed failure must never complete the job.
    int kind = failure->kind == JOBQ_DONE ? JOBQ_RETRY : failure->kind;
    char *details = jobq_print("%d %llu;%s", kind, (unsigned long long)failure->after_ms, retried);
    host_step_fail(name, message, details, failure);
    free(details);
}

void jobq_step_fail(const char *name) {
    close_step(name);
}

bool jobq_step_forget(const char *name, struct jobq_answer *failure) {
    close_step(name);
    return host_step_forget(name, failure);
}

char *jobq_step_key(const struct jobq_job *job, const char *name) {
    return jobq_print("%s:%s", job->id, name);
}

void jobq_sleep(const char *name, uint64_t milliseconds) {
    reach(name);
    host_sleep(name, milliseconds);
}

bool jobq_wait_for_first(const struct jobq_wait *waits, size_t count, struct jobq_first_wait *first,
                         struct jobq_answer *failure) {
    *first = (struct jobq_first_wait){0};
    if (count == 0) {
        *failure = jobq_fatal("there is nothing to wait for");
        return false;
    }
    for (size_t i = 0; i < count; i++)
        reach(waits[i].name);
    if (!host_wait_for_first(waits, count, first, failure))
        return false;
    if (first->signal.timed_out)
        *failure = jobq_fatal("timed out waiting for signal `%s`", waits[first->index].name);
    return !first->signal.timed_out;
}

bool jobq_wait_for_signal(const char *name, uint64_t timeout_ms, struct jobq_signal *signal,
                          struct jobq_answer *failure) {
    struct jobq_wait wait = {.kind = JOBQ_WAIT_SIGNAL, .name = name, .ms = timeout_ms};
    struct jobq_first_wait first;
    bool has_arrived = jobq_wait_for_first(&wait, 1, &first, failure);
    *signal = first.signal;
    return has_arrived;
}

bool jobq_wait_for_jobs(const char *name, const char *const *ids, size_t count, struct jobq_finished_job *jobs,
                        struct jobq_answer *failure) {
    struct jobq_wait wait = {.kind = JOBQ_WAIT_JOBS, .name = name, .ids = ids, .count = count, .jobs = jobs};
    struct jobq_first_wait first;
    return jobq_wait_for_first(&wait, 1, &first, failure);
}

void jobq_finished_job_free(struct jobq_finished_job *job) {
    free(job->id);
    free(job->result);
    free(job->error);
}

char *jobq_enqueue(const char *job_type, const char *payload, const struct jobq_job_options *options, char **error) {
    static const struct jobq_job_options defaults;
    if (!options)
        options = &defaults;
    if (options->in_ms && options->at_ms) {
        *error = jobq_print("the options `in_ms` and `at_ms` cannot be used together");
        return NULL;
    }
    *error = NULL;
    char *id = host_enqueue(innermost ? innermost->name : NULL, job_type, payload ? payload : "null", options, error);
    if (id && innermost)
        innermost->has_jobs = true;
    return id;
}
