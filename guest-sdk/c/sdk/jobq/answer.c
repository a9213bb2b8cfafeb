#include "jobq.h"

#include <stdio.h>
#include <stdlib.h>

char *jobq_format(const char *format, va_list args) {
    va_list again;
    va_copy(again, args);
    int length = vsnprintf(NULL, 0, format, args);
    char *text = length < 0 ? NULL : malloc((size_t)length + 1);
    if (!text)
        abort();
    vsnprintf(text, (size_t)length + 1, format, again);
    va_end(again);
    return text;
}

char *jobq_print(const char *format, ...) {
    va_list args;
    va_start(args, format);
    char *text = jobq_format(format, args);
    va_end(args);
    return text;
}

#define ANSWER(answer_kind, delay)                                                                            \
    va_list args;                                                                                             \
    va_start(args, format);                                                                                   \
    struct jobq_answer answer = {.kind = answer_kind, .text = jobq_format(format, args), .after_ms = delay};  \
    va_end(args);                                                                                             \
    return answer

struct jobq_answer jobq_done(const char *format, ...) {
    ANSWER(JOBQ_DONE, 0);
}

struct jobq_answer jobq_retry(const char *format, ...) {
    ANSWER(JOBQ_RETRY, 0);
}

struct jobq_answer jobq_retry_after(uint64_t after_ms, const char *format, ...) {
    ANSWER(JOBQ_RETRY_AFTER, after_ms);
}

struct jobq_answer jobq_fatal(const char *format, ...) {
    ANSWER(JOBQ_FATAL, 0);
}

struct jobq_answer jobq_snooze(uint64_t after_ms) {
    struct jobq_answer answer = {.kind = JOBQ_SNOOZE, .after_ms = after_ms};
    return answer;
}

char *json_problem(enum json_found found, const char *key, const char *expected) {
    switch (found) {
    case JSON_INVALID: return jobq_print("it is not a JSON object");
    case JSON_ABSENT: return jobq_print("`%s` is missing", key);
    default: return jobq_print("`%s` is not %s", key, expected);
    }
}
