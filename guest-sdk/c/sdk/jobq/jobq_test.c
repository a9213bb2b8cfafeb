// Tests of the files in this directory, with a handler of its own: `make test`.

#include "fake.h"

#include <errno.h>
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

static struct jobq_answer post(void *data) {
    const struct jobq_job *job = data;
    const struct jobq_header headers[] = {{"idempotency-key", jobq_step_key(job, "charge")}, {NULL, NULL}};
    struct jobq_request request = {
        .method = "POST",
        .url = "https://user@api.example.com/charges?key=1",
        .headers = headers,
        .body = job->payload,
        .body_length = strlen(job->payload),
    };
    struct jobq_answer failure;
    struct jobq_response response;
    if (!jobq_http_send(&request, &response, &failure) || !jobq_http_check(&request, &response, &failure))
        return failure;
    struct jobq_answer charged = jobq_done("%s", response.body);
    jobq_response_free(&response);
    return charged;
}

// The options of the steps `charge` and `ship`.
static struct jobq_step_options options;

// Charges in a step, then waits a day.
static struct jobq_answer charge(const struct jobq_job *job) {
    struct jobq_answer charged = jobq_step("charge", &options, post, (void *)job);
    if (charged.kind == JOBQ_STEP_FAILED)
        return jobq_done("declined with %u", charged.status);
    jobq_sleep("remind", 86400000);
    return charged;
}

// Enqueues a job. `ending` says how the step ends.
static struct jobq_answer mail(void *ending) {
    char *error;
    free(jobq_enqueue("mail", "{}", NULL, &error));
    if (strcmp(ending, "sleep") == 0)
        jobq_sleep("grace", 1000);
    return strcmp(ending, "fail") == 0 ? jobq_fatal("not sent") : jobq_done("sent");
}

// Enqueues one job in a step and one after it.
static struct jobq_answer enqueue_twice(const char *ending) {
    char *error;
    free(jobq_step("mail", NULL, mail, (void *)ending).text);
    free(jobq_enqueue("report", NULL, NULL, &error));
    return jobq_done("{}");
}

static struct jobq_answer approve(void) {
    struct jobq_answer failure;
    struct jobq_signal signal;
    if (!jobq_wait_for_signal("go", 1000, &signal, &failure))
        return failure;
    return jobq_done("%s", signal.value);
}

static struct jobq_answer spawn(void *data) {
    (void)data;
    char *error;
    free(jobq_enqueue("child", "1", NULL, &error));
    free(jobq_enqueue("child", "2", NULL, &error));
    return jobq_done("spawned");
}

// Enqueues two children in a step and one job outside, and waits for `awaited`. "child" stands for both children, the
// second one first.
static struct jobq_answer join(const char *awaited) {
    char *error;
    free(jobq_step("spawn", NULL, spawn, NULL).text);
    const char *outside = jobq_enqueue("report", NULL, NULL, &error);
    const char *ids[] = {fake_follow_up_id(1), fake_follow_up_id(0)};
    if (strcmp(awaited, "child") != 0)
        ids[0] = strcmp(awaited, "outside") == 0 ? outside : awaited;
    struct jobq_finished_job jobs[2];
    jobq_wait_for_jobs("join", ids, 2, jobs);
    struct jobq_answer answer =
        jobq_done("%d %s, %d %s", jobs[0].status, jobs[0].error, jobs[1].status, jobs[1].result);
    jobq_finished_job_free(&jobs[0]);
    jobq_finished_job_free(&jobs[1]);
    return answer;
}

// The step `ship` fails with `error` until it has run more than `failures` times.
static struct {
    struct jobq_answer error;
    unsigned failures;
    unsigned runs;
} shipping;

static unsigned payments;
static unsigned refunds;

static struct jobq_answer count(void *runs) {
    return jobq_done("%u", ++*(unsigned *)runs);
}

static struct jobq_answer send_parcel(void *data) {
    (void)data;
    if (++shipping.runs > shipping.failures)
        return jobq_done("shipped");
    struct jobq_answer error = shipping.error;
    error.text = error.text ? jobq_print("%s", error.text) : NULL;
    return error;
}

static struct jobq_answer ship(void *data) {
    return jobq_step("ship", &options, send_parcel, data);
}

// Each `version` is a different handler for the same job.
static struct jobq_answer order(const char *version) {
    bool is_renamed = strcmp(version, "renamed") == 0 || (strcmp(version, "patched") == 0 && jobq_patched("rename"));
    free(jobq_step(is_renamed ? "pay" : "charge", NULL, count, &payments).text);
    if (strcmp(version, "shortened") == 0)
        return jobq_done("not shipped");
    struct jobq_answer shipped = strcmp(version, "nested") == 0 ? jobq_step("deliver", NULL, ship, NULL) : ship(NULL);
    if (shipped.kind == JOBQ_STEP_FAILED && strcmp(version, "saga") == 0)
        free(jobq_step("refund", NULL, count, &refunds).text);
    if (shipped.kind == JOBQ_STEP_FAILED && strcmp(version, "curious") == 0)
        return jobq_done("%s %s %s", shipped.step, shipped.text, shipped.code == ENOSPC ? "ENOSPC" : "");
    return is_renamed ? jobq_done("paid") : shipped;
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

struct jobq_answer handle(const struct jobq_job *job) {
    if (strcmp(job->payload, "approve") == 0)
        return approve();
    if (strncmp(job->payload, "join ", 5) == 0)
        return join(job->payload + 5);
    if (strncmp(job->payload, "order ", 6) == 0)
        return order(job->payload + 6);
    if (strcmp(job->payload, "post") == 0)
        return post((void *)job);
    if (strcmp(job->payload, "race") == 0)
        return race();
    return job->payload[0] == '{' ? charge(job) : enqueue_twice(job->payload);
}

static struct jobq_answer answered(const char *payload, unsigned status, const struct jobq_header *headers, const char *body) {
    fake_reset();
    static struct fake_exchange exchanges[2];
    exchanges[0] = (struct fake_exchange){"POST https://user@api.example.com/charges?key=1", payload, status, headers, body};
    fake.exchanges = exchanges;
    return fake_attempt(payload);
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
        struct {
            enum jobq_answer_kind kind;
            const char *text;
            uint64_t after_ms;
        } want;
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
        struct jobq_answer got = answered("post", cases[i].status, cases[i].headers, cases[i].body);
        check(got.kind == cases[i].want.kind && got.after_ms == cases[i].want.after_ms &&
                  strcmp(got.text, cases[i].want.text) == 0, cases[i].want.text, &got);
    }
}

static void a_finished_step_is_not_repeated(void) {
    answered("{}", 200, NULL, "ch_1");
    struct jobq_answer answer = fake_attempt("{}");
    check(fake.requests == 1 && answer.kind == JOBQ_DONE && strcmp(answer.text, "ch_1") == 0, "the second attempt", &answer);
}

static void a_crash_repeats_an_interrupted_step_unless_it_runs_only_once(void) {
    for (int refuses = 0; refuses < 2; refuses++) {
        options.once = refuses;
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
    options.once = false;
}

static void a_sleep_snoozes_until_the_time_is_over(void) {
    struct jobq_answer answer = answered("{}", 200, NULL, "ch_1");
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
    } cases[] = {{"finish", JOBQ_DONE, 2}, {"fail", JOBQ_DONE, 1}, {"sleep", JOBQ_FATAL, 0}};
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

static void start_order(unsigned failures, struct jobq_answer error) {
    fake_reset();
    options = (struct jobq_step_options){0};
    shipping.error = error;
    shipping.failures = failures;
    shipping.runs = payments = refunds = 0;
}

// Runs an attempt. `part` must be in its result or message, and the step `ship` must have run `runs` times.
static void expect_order(const char *payload, enum jobq_answer_kind kind, const char *part, unsigned runs) {
    struct jobq_answer answer = fake_attempt(payload);
    bool has_part = kind == JOBQ_SNOOZE || (answer.text && strstr(answer.text, part));
    check(answer.kind == kind && has_part && shipping.runs == runs && payments == 1, part, &answer);
}

static void a_step_is_retried_without_the_handler_seeing_its_failure(void) {
    start_order(2, jobq_retry("down"));
    expect_order("order saga", JOBQ_SNOOZE, "the first backoff", 1);
    expect_order("order saga", JOBQ_SNOOZE, "the second backoff", 2);
    expect_order("order saga", JOBQ_DONE, "shipped", 3);
    check(refunds == 0 && strstr(fake.logged, "step `ship` failed: down"), "only the log shows it", &shipping.error);
}

static void a_failure_is_final_after_the_last_try(void) {
    const struct {
        struct jobq_step_options options;
        unsigned runs;
    } cases[] = {{{0}, 3}, {{.tries = 5}, 5}, {{.once = true}, 1}, {{.once = true, .tries = 2}, 2}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        start_order(9, jobq_retry_after(0, "busy"));
        options = cases[i].options;
        expect_order("order plain", JOBQ_FATAL, "step `ship` failed: busy", cases[i].runs);
    }
}

static void a_snooze_uses_no_try(void) {
    start_order(1, jobq_snooze(5000));
    options.tries = 1;
    expect_order("order plain", JOBQ_SNOOZE, "the snooze", 1);
    expect_order("order plain", JOBQ_DONE, "shipped", 2);
}

static void every_attempt_gets_the_stored_failure(void) {
    start_order(1, jobq_fatal("full"));
    shipping.error.code = ENOSPC;
    expect_order("order curious", JOBQ_DONE, "ship full ENOSPC", 1);
    expect_order("order curious", JOBQ_DONE, "ship full ENOSPC", 1);
    struct jobq_answer answer = answered("{}", 402, NULL, NULL);
    check(answer.kind == JOBQ_DONE && strcmp(answer.text, "declined with 402") == 0, "the status", &answer);
}

static void a_refunded_order_is_not_shipped_by_a_retry(void) {
    start_order(1, jobq_fatal("no stock"));
    expect_order("order saga", JOBQ_FATAL, "step `ship` failed: no stock", 1);
    fake_retry_job();
    expect_order("order saga", JOBQ_FATAL, "step `ship` failed: no stock", 1);
    check(refunds == 1, "one refund", &shipping.error);
}

static void a_retry_reopens_the_steps_that_killed_the_job(void) {
    start_order(1, jobq_fatal("no stock"));
    expect_order("order nested", JOBQ_FATAL, "step `deliver` failed: no stock", 1);
    fake_retry_job();
    expect_order("order nested", JOBQ_DONE, "shipped", 2);
}

static void a_replay_that_leaves_its_history_fails_before_a_new_step(void) {
    start_order(1, jobq_retry("down"));
    expect_order("order plain", JOBQ_SNOOZE, "the backoff", 1);
    expect_order("order renamed", JOBQ_RETRY, "didn't reach `charge`", 1);
    expect_order("order shortened", JOBQ_RETRY, "didn't reach `ship`", 1);
    expect_order("order plain", JOBQ_DONE, "shipped", 2);
}

static void only_jobs_that_have_not_passed_a_patch_take_it(void) {
    start_order(1, jobq_retry("down"));
    expect_order("order plain", JOBQ_SNOOZE, "a job in flight", 1);
    expect_order("order patched", JOBQ_DONE, "shipped", 2);

    start_order(1, jobq_retry("down"));
    expect_order("order patched", JOBQ_SNOOZE, "a new job", 1);
    expect_order("order patched", JOBQ_DONE, "paid", 2);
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
    a_crash_repeats_an_interrupted_step_unless_it_runs_only_once();
    a_sleep_snoozes_until_the_time_is_over();
    a_job_is_committed_with_its_owner();
    the_first_outcome_of_a_signal_wins();
    jobs_are_returned_in_the_order_of_their_ids_once_all_have_finished();
    only_children_and_parents_can_be_awaited();
    a_step_is_retried_without_the_handler_seeing_its_failure();
    a_failure_is_final_after_the_last_try();
    a_snooze_uses_no_try();
    every_attempt_gets_the_stored_failure();
    a_refunded_order_is_not_shipped_by_a_retry();
    a_retry_reopens_the_steps_that_killed_the_job();
    a_replay_that_leaves_its_history_fails_before_a_new_step();
    only_jobs_that_have_not_passed_a_patch_take_it();
    a_race_keeps_its_winner();
    return failures != 0;
}
