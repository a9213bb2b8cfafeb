//! A daemon whose address is taken.

use super::client::{Served, health};
use crate::project::{CommandOutput, TestProject};

#[test]
fn a_daemon_is_not_ready_while_its_address_belongs_to_another_queue() {
    let first = Served::with("", &[]);
    let address = first.address.to_string();
    let second = TestProject::new("");
    let is_refused = |output: &CommandOutput| output.code != 0 && output.stderr.contains("another queue");

    assert!(is_refused(&health(&second, &address)), "before its queue exists");
    let mut command = second.command(&["run"]);
    command.env("JOBQ_SERVER__LISTEN", &address);
    let mut daemon = second.start(command);
    assert_eq!(daemon.await_end().code(), Some(4));
    assert!(daemon.await_any_line("the daemon of another queue").contains(&address));
    assert!(!daemon.log().contains("ready") && !daemon.log().contains("jobq is running"), "{}", daemon.log());
    assert!(is_refused(&health(&second, &address)));
}

#[test]
fn a_second_daemon_of_the_queue_runs_jobs_and_takes_the_address_once_it_is_free() {
    let first = Served::with("", &[]);
    let address = first.address.to_string();
    let queue = format!("[queue]\ndatabase = {:?}\n", first.project.path("jobq.db").display().to_string());
    let second = TestProject::at(first.project.server.clone(), &queue);
    second.plugin("echo", "echo");
    let mut daemon = second.daemon_with(&[("JOBQ_SERVER__LISTEN", &address)]);
    let warning = daemon.await_any_line("the HTTP API are unavailable");
    assert!(warning.contains("another program is listening there") && warning.contains("[server]"), "{warning}");
    second.await_status(&second.enqueue("echo", "1", &[]), "completed");
    jobq_harness::eventually("readiness", || (health(&second, &address).code == 0).then_some(()));

    first.daemon.stop();
    daemon.await_line(&format!("the dashboard and the HTTP API are now available at http://{address}"));
}
