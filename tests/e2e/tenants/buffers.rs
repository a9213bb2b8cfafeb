//! What the kernel holds for a tenant's connections stays within the tenant's limits.

use std::fs;
use std::net::TcpListener;

use jobq_harness::{eventually, needs_linux};
use serde_json::json;

use super::support::start;
use crate::deployments::support::returning;

const UPLOADS: usize = 16;

/// Returns the bytes that the sockets which are connected to `port` have yet to deliver, including closed ones.
fn queued_for(port: u16) -> usize {
    let table = fs::read_to_string("/proc/net/tcp").unwrap();
    let rows = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    let clients = rows.filter(|row| row[2].ends_with(&format!(":{port:04X}")));
    clients.map(|row| usize::from_str_radix(&row[4][..8], 16).unwrap()).sum()
}

#[gate_test]
fn uploads_to_a_stalled_server_leave_little_in_the_kernel() {
    needs_linux("/proc");
    let stalled = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = stalled.local_addr().unwrap();
    let served = start(&format!("memory = '256MiB'\ntimeout = '5m'\nhttp = ['http://{address}']"));
    let tenant = served.sign_up("acme");
    let upload = format!("fetch('http://{address}/', {{ method: 'POST', body: new Uint8Array(3 << 20) }})");
    let mut deployment = returning(&format!("Promise.all(Array.from({{ length: {UPLOADS} }}, () => {upload}))"));
    deployment["settings"] = json!({ "memory": "256MiB", "timeout": "5m" });
    tenant.deploy("acme.upload", &deployment);
    let id = tenant.enqueue(&json!({ "type": "acme.upload" }));

    let _connections: Vec<_> = stalled.incoming().take(UPLOADS).collect();
    let mut before = 0;
    let queued = eventually("the uploads to stall", || {
        let now = queued_for(address.port());
        (now > 0 && now == std::mem::replace(&mut before, now)).then_some(now)
    });
    assert!(queued < UPLOADS * (256 << 10), "{queued} bytes");

    served.project.assert_exit(&["cancel", &id], 0, "");
    eventually("the kernel to drop the uploads", || (queued_for(address.port()) == 0).then_some(()));
}
