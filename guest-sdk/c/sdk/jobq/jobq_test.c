// Tests of the files in this directory, with a handler of its own: `make test`.

#include "fake.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int failures;

static void check(bool condition, const char *what, const struct jobq_answer *answer) {
    if (!condition) {
        fprintf(stderr, "FAIL %s: answer %d `%s` after %llu ms\n", what, answer->kind, answer->text ? answer->text : "",
                (unsigned long long)answer->after_ms);
        failures++;
    }
}

// Charges in a step, which it may refuse to repeat, then waits a day.
static struct jobq_answer charge(const struct jobq_job *job, bool once) {
    struct jobq_answer failure;
    struct jobq_step step;
    if (!jobq_step_begin("charge", &step, &failure))
        return failure;
    if (!step.value) {
        if (once && step.interrupted > 0)
            return jobq_fatal("the charge may have happened");
        const struct jobq_header headers[] = {{"idempotency-key", jobq_step_key(job, "charge")}, {NULL, NULL}};
        struct jobq_request request = {
            .method = "POST",
            .url = "https://user@api.example.com/charges?key=1",
            .headers = headers,
            .body = job->payload,
            .body_length = strlen(job->payload),
        };
        struct jobq_response response;
        if (!jobq_http_send(&request, &response, &failure) || !jobq_http_check(&request, &response, &failure))
            return failure;
        bool stored = jobq_step_finish("charge", response.body, &failure);
        jobq_response_free(&response);
        if (!stored)
            return failure;
    }
    jobq_sleep("remind", 86400000);
    return jobq_done("%s", step.value ? step.value : "new");
}

// Enqueues one job in a step and one after it. `ending` says how the step ends.
static struct jobq_answer enqueue_twice(const char *ending) {
    struct jobq_answer failure;
    struct jobq_step step;
    char *error;
    if (!jobq_step_begin("mail", &step, &failure))
        return failure;
    free(jobq_enqueue("mail", "{}", NULL, &error));
    if (strcmp(ending, "finish") == 0 && !jobq_step_finish("mail", "sent", &failure))
        return failure;
    if (strcmp(ending, "fail") == 0)
        jobq_step_fail("mail");
    if (strcmp(ending, "sleep") == 0)
        jobq_sleep("grace", 1000);
    free(jobq_enqueue("report", NULL, NULL, &error));
    return jobq_done("{}");
}

static struct jobq_answer approve(void) {
    struct jobq_answer failure;
    struct jobq_signal signal;
    if (!jobq_wait_for_signal("go", 1000, &signal, &failure))
        return signal.timed_out ? failure : jobq_retry("refused");
    return jobq_done("%s", signal.value);
}

// Enqueues two children in a step and one job outside, and waits for `awaited`. "child" stands for both children, the
// second one first.
static struct jobq_answer join(const char *awaited) {
    struct jobq_answer failure;
    struct jobq_step step;
    char *error;
    if (!jobq_step_begin("spawn", &step, &failure))
        return failure;
    if (!step.value) {
        free(jobq_enqueue("child", "1", NULL, &error));
        free(jobq_enqueue("child", "2", NULL, &error));
        if (!jobq_step_finish("spawn", "", &failure))
            return failure;
    }
    const char *outside = jobq_enqueue("report", NULL, NULL, &error);
    const char *ids[] = {fake_follow_up_id(1), fake_follow_up_id(0)};
    if (strcmp(awaited, "child") != 0)
        ids[0] = strcmp(awaited, "outside") == 0 ? outside : awaited;
    struct jobq_finished_job jobs[2];
    if (!jobq_wait_for_jobs("join", ids, 2, jobs, &failure))
        return failure;
    struct jobq_answer answer =
        jobq_done("%d %s, %d %s", jobs[0].status, jobs[0].error, jobs[1].status, jobs[1].result);
    jobq_finished_job_free(&jobs[0]);
    jobq_finished_job_free(&jobs[1]);
    return answer;
}

// How often the steps of `pay` have run.
static unsigned cards, invoices;

// A step that fails the first time it runs.
static bool fail_once(const char *name, unsigned *runs, struct jobq_answer *failure) {
    struct jobq_step step;
    if (!jobq_step_begin(name, &step, failure))
        return false;
    if (step.value)
        return true;
    if (++*runs > 1)
        return jobq_step_finish(name, "paid", failure);
    *failure = jobq_retry_after(7, "down");
    jobq_step_fail_with(name, failure);
    return false;
}

// `reaction` says what the handler does when the step `card`, inside the step `pay`, has failed.
static struct jobq_answer pay(const char *reaction) {
    struct jobq_answer failure;
    struct jobq_step step;
    if (jobq_step_begin("pay", &step, &failure)) {
        if (fail_once("card", &cards, &failure))
            return jobq_done("by card");
        jobq_step_fail_with("pay", &failure);
    }
    if (strcmp(reaction, "invoice") == 0)
        return fail_once("invoice", &invoices, &failure) ? jobq_done("by invoice") : failure;
    if (strcmp(reaction, "return") == 0)
        return failure;
    jobq_sleep("pause", 1000);
    if (strcmp(reaction, "rethrow") == 0)
        return jobq_retry("failed to pay: %s", failure.text);
    return jobq_done("%d %s %d %d", failure.kind, failure.text, (int)failure.after_ms, step.failed);
}

static struct jobq_answer race(void) {
    struct jobq_answer failure;
    const char *id = "other";
    struct jobq_finished_job job;
    const struct jobq_wait waits[] = {
        {.kind = JOBQ_WAIT_SLEEP, .name = "deadline", .ms = 1000},
        {.kind = JOBQ_WAIT_JOBS, .name = "check", .ids = &id, .count = 1, .jobs = &job},
        {.kind = JOBQ_WAIT_SIGNAL, .name = "go", .ms = 2000},
    };
    struct jobq_first_wait first;
    if (!jobq_wait_for_first(waits, 3, &first, &failure))
        return failure;
    const char *outcomes[] = {"elapsed", first.index == 1 ? job.result : NULL, first.signal.value};
    return jobq_done("%s %s", waits[first.index].name, outcomes[first.index]);
}

static bool once;

struct jobq_answer handle(const struct jobq_job *job) {
    if (strcmp(job->payload, "approve") == 0)
        return approve();
    if (strncmp(job->payload, "join ", 5) == 0)
        return join(job->payload + 5);
    if (strncmp(job->payload, "pay ", 4) == 0)
        return pay(job->payload + 4);
    if (strcmp(job->payload, "race") == 0)
        return race();
    return job->payload[0] == '{' ? charge(job, once) : enqueue_twice(job->payload);
}

static struct jobq_answer answered(unsigned status, const struct jobq_header *headers, const char *body) {
    fake_reset();
    static struct fake_exchange exchanges[2];
    exchanges[0] = (struct fake_exchange){"POST https://user@api.example.com/charges?key=1", "{}", status, headers, body};
    fake.exchanges = exchanges;
    return fake_attempt("{}");
}

static void a_status_decides_between_retry_and_fatal(void) {
    const struct jobq_header seconds[] = {{"retry-after", "120"}, {NULL, NULL}};
    const struct jobq_header date[] = {
        {"date", "Tue, 01 Dec 2026 00:00:00 GMT"}, {"retry-after", "Tue, 01 Dec 2026 00:01:30 GMT"}, {NULL, NULL}};
    const struct jobq_header location[] = {{"location", "/login?token=1"}, {NULL, NULL}};
    const struct {
        unsigned status;
        const struct jobq_header *headers;
        const char *body;
        struct jobq_answer want;
    } cases[] = {
        {404, NULL, "no such\nplan", {JOBQ_FATAL, "POST https://api.example.com answered 404; body: no such plan", 0}},
        {404, seconds, NULL, {JOBQ_FATAL, "POST https://api.example.com answered 404", 0}},
        {302, location, NULL, {JOBQ_FATAL, "POST https://api.example.com answered 302, a redirect to /login", 0}},
        {429, seconds, NULL, {JOBQ_RETRY_AFTER, "POST https://api.example.com answered 429", 120000}},
        {503, date, NULL, {JOBQ_RETRY_AFTER, "POST https://api.example.com answered 503", 90000}},
        {500, NULL, NULL, {JOBQ_RETRY, "POST https://api.example.com answered 500", 0}},
        {0, NULL, NULL, {JOBQ_RETRY, "POST https://api.example.com: failed to connect", 0}},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct jobq_answer got = answered(cases[i].status, cases[i].headers, cases[i].body);
        check(got.kind == cases[i].want.kind && got.after_ms == cases[i].want.after_ms &&
                  strcmp(got.text, cases[i].want.text) == 0, cases[i].want.text, &got);
    }
}

static void a_finished_step_is_not_repeated(void) {
    answered(200, NULL, "ch_1");
    struct jobq_answer answer = fake_attempt("{}");
    check(fake.requests == 1 && answer.kind == JOBQ_DONE && strcmp(answer.text, "ch_1") == 0, "the second attempt", &answer);
}

static void a_crash_repeats_an_interrupted_step_unless_the_handler_refuses(void) {
    for (int refuses = 0; refuses < 2; refuses++) {
        once = refuses;
        fake_reset();
        struct fake_exchange exchanges[] = {
            {"POST https://user@api.example.com/charges?key=1", NULL, 200, NULL, "ch_1"},
            {"POST https://user@api.example.com/charges?key=1", NULL, 200, NULL, "ch_2"},
            {0},
        };
        fake.exchanges = exchanges;
        fake.crash_in = "charge";
        struct jobq_answer crashed = fake_attempt("{}");
        check(crashed.kind == JOBQ_RETRY, "the crash", &crashed);
        struct jobq_answer next = fake_attempt("{}");
        check(next.kind == (refuses ? JOBQ_FATAL : JOBQ_SNOOZE) && fake.requests == (refuses ? 1 : 2), "the next attempt", &next);
    }
    once = false;
}

static void a_sleep_snoozes_until_the_time_is_over(void) {
    struct jobq_answer answer = answered(200, NULL, "ch_1");
    check(answer.kind == JOBQ_SNOOZE && answer.after_ms == 86400000, "the first attempt", &answer);
    fake.now_ms -= 1000;
    answer = fake_attempt("{}");
    check(answer.kind == JOBQ_SNOOZE && answer.after_ms == 1000, "a second early", &answer);
    answer = fake_attempt("{}");
    check(answer.kind == JOBQ_DONE, "when the time is over", &answer);
}

static void a_job_is_committed_with_its_owner(void) {
    const struct {
        const char *ending;
        enum jobq_answer_kind kind;
        unsigned follow_ups;
    } cases[] = {{"finish", JOBQ_DONE, 2}, {"fail", JOBQ_DONE, 1}, {"sleep", JOBQ_SNOOZE, 0}, {"none", JOBQ_FATAL, 0}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        fake_reset();
        struct jobq_answer answer = fake_attempt(cases[i].ending);
        check(answer.kind == cases[i].kind && fake.follow_ups == cases[i].follow_ups, cases[i].ending, &answer);
    }
}

// Runs an attempt. `part` must be in its result or message or, for a snooze, in the name of its wait.
static void expect(const char *payload, enum jobq_answer_kind kind, const char *part) {
    struct jobq_answer answer = fake_attempt(payload);
    const char *text = answer.kind == JOBQ_SNOOZE ? fake.waiting_for : answer.text;
    check(answer.kind == kind && text && strstr(text, part) && fake.now_ms == 0, part, &answer);
}

static void the_first_outcome_of_a_signal_wins(void) {
    fake_reset();
    expect("approve", JOBQ_SNOOZE, "go");
    fake_send_signal("go", "1");
    expect("approve", JOBQ_DONE, "1");
    fake_send_signal("go", "2");
    fake_time_out("go");
    expect("approve", JOBQ_DONE, "1");

    fake_reset();
    fake_time_out("go");
    fake_send_signal("go", "1");
    expect("approve", JOBQ_FATAL, "timed out waiting for signal `go`");
}

static void jobs_are_returned_in_the_order_of_their_ids_once_all_have_finished(void) {
    fake_reset();
    expect("join child", JOBQ_SNOOZE, "join");
    fake_finish_job(fake_follow_up_id(0), JOBQ_COMPLETED, "7");
    expect("join child", JOBQ_SNOOZE, "join");
    fake_finish_job(fake_follow_up_id(1), JOBQ_DEAD, "broken");
    expect("join child", JOBQ_DONE, "1 broken, 0 7");
    fake_add_parent("other");
    expect("join other", JOBQ_FATAL, "an earlier attempt used this name");
}

static void only_children_and_parents_can_be_awaited(void) {
    fake_reset();
    fake_finish_job("other", JOBQ_CANCELLED, "by request");
    expect("join outside", JOBQ_FATAL, "isn't committed yet");
    expect("join other", JOBQ_FATAL, "job `other` is not a child");
    fake_add_parent("other");
    fake_finish_job(fake_follow_up_id(0), JOBQ_COMPLETED, "7");
    expect("join other", JOBQ_DONE, "2 by request, 0 7");
}

// Starts a job whose step `card` fails, and which then sleeps.
static void fail_and_sleep(void) {
    fake_reset();
    cards = 0;
    struct jobq_answer answer = fake_attempt("pay sleep");
    check(answer.kind == JOBQ_SNOOZE, "the sleep after a failure", &answer);
}

// Runs an attempt. `part` must be in its result or message, and the step `card` must have run `runs` times.
static void expect_payment(const char *payload, enum jobq_answer_kind kind, const char *part, unsigned runs) {
    struct jobq_answer answer = fake_attempt(payload);
    check(answer.kind == kind && strstr(answer.text, part) && cards == runs, part, &answer);
}

static void a_caught_failure_is_replayed_after_a_sleep(void) {
    fail_and_sleep();
    expect_payment("pay sleep", JOBQ_DONE, "2 down 7 1", 1);
}

static void a_failing_step_after_a_catch_is_the_only_one_retried(void) {
    fake_reset();
    cards = invoices = 0;
    expect_payment("pay invoice", JOBQ_RETRY_AFTER, "down", 1);
    expect_payment("pay invoice", JOBQ_DONE, "by invoice", 1);
}

static void a_failure_that_is_returned_after_a_sleep_is_retried_with_its_nested_steps(void) {
    fail_and_sleep();
    expect_payment("pay rethrow", JOBQ_RETRY, "failed to pay: down", 1);
    expect_payment("pay rethrow", JOBQ_DONE, "by card", 2);
}

static void a_failure_that_is_not_caught_again_is_fatal(void) {
    fail_and_sleep();
    expect_payment("pay return", JOBQ_FATAL, "went on to `pause`", 1);
    expect_payment("pay return", JOBQ_FATAL, "--from pay", 1);
}

static void start_race(void) {
    fake_reset();
    fake_add_parent("other");
    expect("race", JOBQ_SNOOZE, "check");
}

static void a_race_keeps_its_winner(void) {
    start_race();
    fake_time_out("deadline");
    fake_send_signal("go", "1");
    expect("race", JOBQ_DONE, "go 1");
    fake_finish_job("other", JOBQ_COMPLETED, "7");
    expect("race", JOBQ_DONE, "go 1");

    start_race();
    fake_finish_job("other", JOBQ_COMPLETED, "7");
    expect("race", JOBQ_DONE, "check 7");

    start_race();
    fake_time_out("deadline");
    expect("race", JOBQ_DONE, "deadline elapsed");
    fake_send_signal("go", "1");
    expect("race", JOBQ_DONE, "deadline elapsed");

    start_race();
    fake_time_out("go");
    expect("race", JOBQ_FATAL, "timed out waiting for signal `go`");
}

int main(void) {
    a_status_decides_between_retry_and_fatal();
    a_finished_step_is_not_repeated();
    a_crash_repeats_an_interrupted_step_unless_the_handler_refuses();
    a_sleep_snoozes_until_the_time_is_over();
    a_job_is_committed_with_its_owner();
    the_first_outcome_of_a_signal_wins();
    jobs_are_returned_in_the_order_of_their_ids_once_all_have_finished();
    only_children_and_parents_can_be_awaited();
    a_caught_failure_is_replayed_after_a_sleep();
    a_failing_step_after_a_catch_is_the_only_one_retried();
    a_failure_that_is_returned_after_a_sleep_is_retried_with_its_nested_steps();
    a_failure_that_is_not_caught_again_is_fatal();
    a_race_keeps_its_winner();
    return failures != 0;
}
