//! A job whose work is missing doesn't complete, and one whose work is done does (I40).

use std::fs;

use jobq_harness::eventually;
use serde_json::json;

use super::support::run;
use super::workflows::{error, flow, flow_with, follow_ups, outcomes, result, run as command, steps};

const APPEND: &str = "const fs = await import('node:fs')
    const append = (text) => ctx.step(text, () => fs.appendFileSync('/tmp/parts', text))
    const read = () => ctx.step('read', () => fs.readFileSync('/tmp/parts', 'utf8'))";

#[gate_test]
fn a_file_that_an_earlier_attempt_has_left_in_tmp_is_lost_loudly() {
    let project = flow(&format!(
        "{APPEND}
        await append('a')
        await ctx.waitForSignal('go')
        if (payload.appends) await append('b')
        if (payload.reads) return await read()
        return fs.readdirSync('/tmp').map((name) => (fs.rmSync(`/tmp/${{name}}`), name))"
    ));
    let _daemon = project.daemon();
    let resume = |payload| {
        let id = project.enqueue("flow", payload, &[]);
        project.await_wait(&id, "go");
        command(&project, &["signal", &id, "go"]);
        id
    };
    for payload in [r#"{"appends": true, "reads": true}"#, r#"{"reads": true}"#] {
        let error = error(&project, &resume(payload));
        assert!(error.contains("/tmp/parts is lost") && error.contains("--from a"), "{error}");
    }
    assert_eq!(result(&project, &resume("{}")), json!(["parts"]));
}

#[test]
fn a_workflow_does_not_continue_while_it_has_files_in_tmp() {
    let body = format!(
        "{APPEND}
        await append('a')
        const budget = () => new Promise((resolve) => setTimeout(resolve, ctx.remainingMs() * 0.55))
        await ctx.step('slow', budget)
        await append('b')
        return await read()"
    );
    let project = flow_with("timeout = '10s'\nmax_attempts = 2", &body);
    let _daemon = project.daemon();
    assert_eq!(result(&project, &project.enqueue("flow", "{}", &[])), "ab");
}

const OUT: &str = "dirs = [{ host = 'out', guest = '/out', write = true }]";

#[test]
fn a_replay_does_not_silently_empty_a_file_that_steps_have_written() {
    let body = "const fs = await import('node:fs')
        const path = `/out/${payload.name}`
        fs.writeFileSync(path, 'header ')
        await ctx.step('first', () => fs.appendFileSync(path, 'a'))
        if (payload.waits) await ctx.waitForSignal('go')
        else await ctx.step('slow', () => new Promise((resolve) => setTimeout(resolve, ctx.remainingMs() * 0.55)))
        await ctx.step('second', () => fs.appendFileSync(path, 'b'))
        return fs.readFileSync(path, 'utf8')";
    let project = flow_with(&format!("{OUT}\ntimeout = '10s'"), body);
    fs::create_dir(project.path("out")).unwrap();
    let _daemon = project.daemon();
    let slow = project.enqueue("flow", r#"{"name": "slow"}"#, &[]);
    let id = project.enqueue("flow", r#"{"name": "report", "waits": true}"#, &[]);
    project.await_wait(&id, "go");
    command(&project, &["signal", &id, "go"]);
    let error = error(&project, &id);
    assert!(error.contains("/out/report is lost") && error.contains("--from first"), "{error}");
    assert_eq!(result(&project, &slow), "header ab");
}

#[test]
fn what_is_written_outside_steps_comes_back_in_a_replay() {
    let body = "const fs = await import('node:fs')
        const { finished } = await import('node:stream/promises')
        const file = fs.createWriteStream(payload.path)
        const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms))
        const write = async (text, ms) => file.write(await ctx.step(text, () => pause(ms).then(() => text)))
        if (payload.overlaps) await Promise.all([write('a', 0), write('b', 50), write('c', 100)])
        else for (const text of 'abc') await write(text, 10)
        await ctx.waitForSignal('go')
        await finished(file.end())
        return [...fs.readFileSync(payload.path, 'utf8')].sort().join('')";
    let project = flow_with(OUT, body);
    fs::create_dir(project.path("out")).unwrap();
    let _daemon = project.daemon();
    for (path, overlaps) in [("/out/a", false), ("/out/b", true), ("/tmp/a", false)] {
        let id = project.enqueue("flow", &json!({ "path": path, "overlaps": overlaps }).to_string(), &[]);
        project.await_wait(&id, "go");
        command(&project, &["signal", &id, "go"]);
        assert_eq!(result(&project, &id), "abc", "{path}");
    }
}

#[test]
fn a_denied_path_does_not_look_missing() {
    for path in ["/uploads/7", "/srv/.trash/7"] {
        let source = format!(
            "import fs from 'fs'\nexport const handle = () => fs.rmSync('{path}', {{ force: true, recursive: true }})"
        );
        let attempt = run(&source, "{}");
        assert!(attempt.error("failed").contains("EACCES"), "{attempt:?}");
        assert!(attempt.report()["log"].to_string().contains("`dirs`"), "{attempt:?}");
    }
}

#[gate_test]
fn the_result_of_a_dead_child_is_not_taken_for_nothing() {
    let project = flow(
        "const ids = await ctx.step('start', () => [false, true].map((dies) => ctx.enqueue('child', { dies })))
        const jobs = await ctx.waitForJobs('all', ids)
        if (payload.checks) {
          await ctx.step('report', () => jobs.map((job) => job.status))
          await ctx.sleep('nap', '200ms')
        }
        return jobs.map((job) => job.result)",
    );
    let _daemon = project.daemon();
    let checking = project.enqueue("flow", r#"{"checks": true}"#, &[]);
    assert_eq!(result(&project, &checking), json!(["resized", null]));

    let id = project.enqueue("flow", "{}", &[]);
    let error = error(&project, &id);
    let child = &follow_ups(&project, &id)[1];
    assert!(error.contains(&format!("the result of job {child}, which is dead")), "{error}");
    command(&project, &["retry", child]);
    command(&project, &["retry", &id]);
    assert_eq!(result(&project, &id), json!(["resized", "resized"]));
}

#[test]
fn a_result_that_cannot_be_stored_does_not_undo_the_work() {
    let project = flow("ctx.enqueue('child', {}); return payload.isLarge ? 'x'.repeat(1_100_000) : new Map()");
    let _daemon = project.daemon();
    for (payload, reason) in [(r#"{"isLarge": true}"#, "`max_result`"), ("{}", "has the type Map")] {
        let id = project.enqueue("flow", payload, &[]);
        project.assert_exit(&["wait", &id], 5, reason);
        assert_eq!(project.show(&id)["status"], "completed");
        project.await_status(&follow_ups(&project, &id)[0], "completed");
    }
}

#[test]
fn a_step_that_hangs_after_losing_a_race_does_not_kill_its_job() {
    let body = "const hang = () => new Promise((resolve) => setTimeout(resolve, 3_600_000))
        const winner = await Promise.race([ctx.step('slow', hang), ctx.step('fast', () => 'fast')])
        await ctx.sleep('nap', '1ms')
        return winner";
    let project = flow_with("timeout = '2s'", body);
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    assert_eq!(result(&project, &id), "fast");
    let job = project.show(&id);
    assert!(steps(&job).contains(&"slow failed".to_owned()), "{job}");
    assert_eq!(outcomes(&job).first(), Some(&"timed_out"));
}

#[test]
fn an_id_that_a_step_has_passed_on_names_the_job_that_a_later_attempt_adds() {
    let project = flow(
        "const id = ctx.enqueue('child', {})
        const told = await ctx.step('tell', () => id)
        await ctx.sleep('nap', '200ms')
        return told",
    );
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    assert_eq!(json!([result(&project, &id)]), json!(follow_ups(&project, &id)));
}

#[test]
fn the_id_of_a_follow_up_whose_key_was_taken_names_the_holder() {
    let body = "const fs = await import('node:fs')
        const id = ctx.enqueue('unserved', {}, { key: 'one' })
        fs.writeFileSync('/gate/enqueued', '')
        while (!fs.existsSync('/gate/taken')) await new Promise((resolve) => setTimeout(resolve, 5))
        return id";
    let project = flow_with("dirs = [{ host = 'gate', guest = '/gate', write = true }]", body);
    fs::create_dir(project.path("gate")).unwrap();
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    eventually("the follow-up", || project.path("gate/enqueued").exists().then_some(()));
    let holder = project.enqueue("unserved", "{}", &["--key", "one"]);
    fs::write(project.path("gate/taken"), "").unwrap();

    let alias = result(&project, &id).as_str().unwrap().to_owned();
    assert_ne!(alias, holder);
    assert_eq!(project.show(&alias)["id"], holder);
    let dependent = project.enqueue("child", "{}", &["--after", &alias]);
    assert_eq!(project.show(&dependent)["parents"][0]["id"], holder);
    command(&project, &["delete", &dependent]);
    command(&project, &["delete", &holder]);
    assert_eq!(project.count("SELECT count(*) FROM jobs__aliases"), 0);
}

#[gate_test]
fn an_edit_and_a_retry_say_what_they_keep() {
    let project = flow(
        "await ctx.step('total', () => payload.amount)
        await ctx.waitForSignal('approved')
        await ctx.waitForSignal('paid')",
    );
    let _daemon = project.daemon();
    let id = project.enqueue("flow", r#"{"amount": 10}"#, &[]);
    project.await_wait(&id, "approved");
    project.assert_exit(&["edit", &id, "--payload", r#"{"amount": 9000}"#], 0, "the steps up to `total` keep");
    command(&project, &["signal", &id, "approved"]);
    project.await_wait(&id, "paid");
    command(&project, &["pause", "flow"]);
    command(&project, &["cancel", &id]);
    project.assert_exit(&["retry", &id, "--from", "total"], 0, "the signal `approved` still applies");
}

#[test]
fn a_step_that_a_left_timer_calls_is_not_dropped() {
    let source = "export function handle(payload, ctx) {
        [1].forEach(async () => {
          await new Promise((resolve) => setTimeout(resolve, 10))
          await ctx.step('late', () => {})
        })
    }";
    assert!(run(source, "{}").error("failed").contains("`late` hadn't begun"));
}
