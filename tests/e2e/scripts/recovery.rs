//! What operators and other jobs do to a workflow's children neither loses nor repeats its work.

use serde_json::json;

use super::workflows::{error, flow, flow_with, follow_ups, result, run};
use crate::project::TestProject;

/// A job of depth 0 waits for the signal `go`. Any other starts two jobs of the next lower depth, and waits for them.
const TREE: &str = "
    if (payload.depth === 0) return await ctx.waitForSignal('go')
    const start = (index) => ctx.enqueue('flow', { depth: payload.depth - 1 }, { key: ctx.stepKey(`child-${index}`) })
    const first = await ctx.step('first', () => start(0))
    const second = await ctx.step('second', () => start(1))
    const jobs = await ctx.waitForJobs('join', [first, second])
    return jobs.map((job) => job.result ?? job.status)";

/// Starts a job of this depth, and returns its id and those of its leaves once all of them are waiting.
fn grow(project: &TestProject, depth: u32) -> (String, Vec<String>) {
    let root = project.enqueue("flow", &json!({ "depth": depth }).to_string(), &[]);
    let mut level = vec![root.clone()];
    for _ in 0..depth {
        let mut next = Vec::new();
        for id in &level {
            project.await_wait(id, "join");
            next.extend(follow_ups(project, id));
        }
        level = next;
    }
    for leaf in &level {
        project.await_wait(leaf, "go");
    }
    (root, level)
}

#[test]
fn a_retry_revives_the_jobs_that_were_cancelled_with_it() {
    let project = flow(TREE);
    let _daemon = project.daemon();
    let (root, leaves) = grow(&project, 2);
    run(&project, &["cancel", &root]);
    assert!(run(&project, &["why", &leaves[0]]).contains("retrying that job revives"));
    run(&project, &["cancel", &leaves[3]]);
    run(&project, &["retry", &root]);
    for leaf in &leaves[..3] {
        run(&project, &["signal", leaf, "go", "1"]);
    }
    assert_eq!(result(&project, &root), json!([[1, 1], [1, "cancelled"]]));
}

#[gate_test]
fn a_retry_does_not_revive_the_child_of_a_repeated_step() {
    let project = flow(TREE);
    let _daemon = project.daemon();
    let (root, leaves) = grow(&project, 1);
    run(&project, &["cancel", &root]);
    run(&project, &["retry", &root, "--from", "second"]);
    project.await_wait(&root, "join");
    assert_eq!(project.show(&leaves[1])["status"], "cancelled");
    run(&project, &["signal", &leaves[0], "go", "1"]);
    run(&project, &["signal", &follow_ups(&project, &root)[2], "go", "2"]);
    assert_eq!(result(&project, &root), json!([1, 2]));
}

#[gate_test]
fn a_wait_reports_a_replaced_child_as_cancelled() {
    let project = flow(
        "const id = await ctx.step('start', () => ctx.enqueue('unserved', {}, { key: payload.key }))
         await ctx.waitForSignal('go')
         return (await ctx.waitForJobs('join', [id]))[0].status",
    );
    let _daemon = project.daemon();
    for (key, is_waiting) in [("before", false), ("during", true)] {
        let id = project.enqueue("flow", &json!({ "key": key }).to_string(), &[]);
        project.await_wait(&id, "go");
        if is_waiting {
            run(&project, &["signal", &id, "go"]);
            project.await_wait(&id, "join");
        }
        project.enqueue("unserved", "{}", &["--key", key, "--replace"]);
        if !is_waiting {
            run(&project, &["signal", &id, "go"]);
        }
        assert_eq!(result(&project, &id), "cancelled");
    }
}

#[gate_test]
fn a_later_step_can_depend_on_a_child_whose_key_was_taken_before_its_commit() {
    let project = flow_with(
        "dirs = [{ host = 'shared', guest = '/shared', write = true }]",
        "const { existsSync, writeFileSync } = await import('node:fs')
         const id = await ctx.step('start', async () => {
           const id = ctx.enqueue('unserved', {}, { key: 'shared' })
           writeFileSync('/shared/enqueued', '')
           while (!existsSync('/shared/go')) await new Promise((done) => setTimeout(done, 10))
           return id
         })
         return await ctx.step('then', () => ctx.enqueue('child', {}, { after: [id] }))",
    );
    std::fs::create_dir(project.path("shared")).unwrap();
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    jobq_harness::eventually("the first step", || project.path("shared/enqueued").exists().then_some(()));
    let holder = project.enqueue("unserved", "{}", &["--key", "shared"]);
    std::fs::write(project.path("shared/go"), "").unwrap();
    let dependent = result(&project, &id);
    assert_eq!(project.show(dependent.as_str().unwrap())["parents"][0]["id"], holder);
}

#[gate_test]
fn the_tries_of_a_step_depend_neither_on_manual_retries_nor_on_the_rules_for_attempts() {
    let project = flow_with(
        "retry.failed.max_attempts = 2\nmax_attempts = 5",
        "await ctx.step('ship', (earlierTries) => { throw new Error(`try ${earlierTries + 1}`) }, payload)",
    );
    let _daemon = project.daemon();
    assert!(error(&project, &project.enqueue("flow", r#"{"tries": 4}"#, &[])).contains("try 4"));

    let id = project.enqueue("flow", "{}", &["--max-attempts", "1"]);
    for _ in 0..3 {
        assert!(error(&project, &id).contains("try 1"));
        run(&project, &["retry", &id]);
    }
}

#[test]
fn a_wait_that_is_repeated_after_a_race_says_to_keep_the_first() {
    let project = flow(
        "await Promise.race([ctx.sleep('manager', '1ms'), ctx.waitForSignal('reject')])
         await Promise.race([ctx.sleep('finance', '1ms'), ctx.waitForSignal('reject')])",
    );
    let _daemon = project.daemon();
    let error = error(&project, &project.enqueue("flow", "{}", &[]));
    assert!(error.contains("keep the first"), "{error}");
}
