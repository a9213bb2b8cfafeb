// A host for native tests. It keeps the steps of the job, so that another attempt resumes where the one before ended.
#ifndef JOBQ_FAKE_H
#define JOBQ_FAKE_H

#include "jobq.h"

// A request that is expected, and what answers it. Each is used once.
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
    char logged[1024];        // the last log line
};
extern struct fake fake;

// Runs the next attempt of the job. A sleep or a crash ends it at once; after a crash, the answer is a retry that says
// so. A snooze moves the clock on.
struct jobq_answer fake_attempt(const char *payload);
// Starts with a new job.
void fake_reset(void);

#endif
