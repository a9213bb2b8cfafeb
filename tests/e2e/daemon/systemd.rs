//! The notifications of `sd_notify(3)`.

use std::os::unix::net::UnixDatagram;

use jobq_harness::{TIMEOUT, eventually};

use crate::project::TestProject;

#[test]
fn the_daemon_reports_readiness_and_feeds_the_watchdog_while_the_database_is_locked() {
    // The schedule makes the daemon write, and so wait for the lock.
    let project =
        TestProject::new("[jobs.tick]\nhandler = 'external'\n[schedules.tick]\ntype = 'tick'\nevery = '1s'\n");
    let path = project.path("notify");
    let systemd = UnixDatagram::bind(&path).unwrap();
    systemd.set_read_timeout(Some(TIMEOUT)).unwrap();
    let receive = || {
        let mut message = [0; 64];
        let length = systemd.recv(&mut message).unwrap();
        str::from_utf8(&message[..length]).unwrap().trim_end().to_owned()
    };
    let mut command = project.prepare(std::process::Command::new("sh"));
    command.args(["-c", r#"WATCHDOG_PID=$$ exec "$0" run"#, crate::project::JOBQ]);
    command.env("NOTIFY_SOCKET", &path).env("WATCHDOG_USEC", "200000");
    let mut daemon = project.start(command);
    assert_eq!(receive(), "READY=1");

    let application = project.sql();
    application.execute_batch("BEGIN IMMEDIATE").unwrap();
    eventually("the daemon to wait for the lock", || {
        assert_eq!(receive(), "WATCHDOG=1");
        daemon.log().contains("waiting for another process").then_some(())
    });
    for _ in 0..20 {
        assert_eq!(receive(), "WATCHDOG=1");
    }
    drop(application);
    daemon.signal("TERM");
    assert_eq!(std::iter::repeat_with(receive).find(|message| message != "WATCHDOG=1").unwrap(), "STOPPING=1");
    assert!(daemon.await_end().success());
}
