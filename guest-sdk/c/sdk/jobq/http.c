// Responses, and what their status means for the job.

#define _GNU_SOURCE
#include "text.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#define MAX_EXCERPT 200

const char *jobq_http_header(const struct jobq_response *response, const char *name) {
    for (const struct jobq_header *header = response->headers; header && header->name; header++) {
        if (strcmp(header->name, name) == 0)
            return header->value;
    }
    return NULL;
}

void jobq_response_free(struct jobq_response *response) {
    for (struct jobq_header *header = response->headers; header && header->name; header++) {
        free((char *)header->name);
        free((char *)header->value);
    }
    free(response->headers);
    free(response->body);
    free(response->url);
    *response = (struct jobq_response){0};
}

// Seconds since the Unix epoch of a date such as `Tue, 01 Dec 2026 00:00:00 GMT`, or -1.
static int64_t date(const char *text) {
    struct tm parts = {0};
    const char *end = text ? strptime(text, "%a, %d %b %Y %H:%M:%S GMT", &parts) : NULL;
    return end && *end == '\0' ? (int64_t)timegm(&parts) : -1;
}

// The delay that Retry-After asks for, in milliseconds; 0 if there is none.
static uint64_t retry_after(const struct jobq_response *response) {
    const char *value = jobq_http_header(response, "retry-after");
    if (!value)
        return 0;
    if (*value && strspn(value, "0123456789") == strlen(value))
        return strlen(value) < 10 ? strtoull(value, NULL, 10) * 1000 : UINT32_MAX * 1000ULL;
    int64_t until = date(value), now = date(jobq_http_header(response, "date"));
    if (now < 0)
        now = (int64_t)(jobq_now_ms() / 1000);
    return until > now ? (uint64_t)(until - now) * 1000 : 0;
}

// The start of the body in one line, to append to a message.
static char *excerpt(const struct jobq_response *response) {
    size_t length = response->body_length < MAX_EXCERPT ? response->body_length : MAX_EXCERPT;
    // Not within a character of UTF-8.
    while (length < response->body_length && length > 0 && (response->body[length] & 0xc0) == 0x80)
        length--;
    if (length == 0)
        return jobq_print("%s", "");
    char *text = text_copy(response->body, length);
    for (size_t i = 0; i < length; i++) {
        if ((unsigned char)text[i] < ' ')
            text[i] = ' ';
    }
    return length < response->body_length ? jobq_print("; body starts with: %s…", text) : jobq_print("; body: %s", text);
}

bool jobq_http_check(const struct jobq_request *request, const struct jobq_response *response, struct jobq_answer *failure) {
    unsigned status = response->status;
    if (status >= 200 && status < 300)
        return true;
    const char *location = status >= 300 && status < 400 ? jobq_http_header(response, "location") : NULL;
    char *target = location ? jobq_print(", a redirect to %.*s", (int)strcspn(location, "?#"), location) : "";
    char *message = jobq_print("%s answered %u%s%s", text_request(request), status, target, excerpt(response));
    uint64_t delay = retry_after(response);
    if (status != 408 && status != 425 && status != 429 && (status < 500 || status > 599))
        *failure = jobq_fatal("%s", message);
    else if (delay > 0)
        *failure = jobq_retry_after(delay, "%s", message);
    else
        *failure = jobq_retry("%s", message);
    failure->status = status;
    return false;
}
