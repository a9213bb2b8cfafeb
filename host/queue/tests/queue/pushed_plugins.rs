//! Plugins that an older jobq has pushed into a queue. An upgrade turns them into deployments.

use jobq_queue::{DeployedVersion, Deployment, DeploymentSpec, Digest, Store, Timestamp, VersionState};

use crate::store::job_type;

const PUSHED_AT: Timestamp = Timestamp::from_millis(1_700_000_000_123);

/// The job type, extension and content of each file.
const FILES: [(&str, &str, &[u8]); 5] = [
    ("module", "wasm", b"\0asm\x01\0\0\0\n\0jobq script .js\n\xff"),
    ("script", "js", "\n// é \\x00\nexport function handle() {}\n".as_bytes()),
    ("typed", "ts", b"export function handle(): void {}"),
    ("archive", "pyz", b"PK\x03\x04\0\n\xff\0"),
    ("empty", "py", b""),
];

/// Returns a statement that stores the files as `jobq plugin push` did. `bytes` and `time` write the database's
/// literals.
pub(crate) fn insert(bytes: fn(String) -> String, time: fn(Timestamp) -> String) -> String {
    let rows = FILES.map(|(name, extension, code)| {
        let header = if extension == "wasm" { String::new() } else { format!("\0jobq script .{extension}\n") };
        let digest = bytes(hex::encode(Digest::of(code).0));
        let content = bytes(hex::encode([header.as_bytes(), code].concat()));
        format!("('{name}', {digest}, {}, 'ana', {content})", time(PUSHED_AT))
    });
    format!("INSERT INTO jobs__plugin_files (name, digest, pushed_at, pushed_by, content) VALUES {}", rows.join(", "))
}

/// Checks that each file is the first version of its type.
pub(crate) async fn check_deployed(store: &dyn Store) {
    for (name, extension, code) in FILES {
        let digest = Digest::of(code);
        let version =
            DeployedVersion { job_type: job_type(name), number: 1, digest, state: VersionState::Good, is_pushed: true };
        let spec = DeploymentSpec {
            digest,
            extension: extension.into(),
            code_digest: digest,
            settings: None,
            secret_names: Vec::new(),
            sealed_secrets: Vec::new(),
        };
        let code_len = code.len() as u64;
        let expected = Deployment { version, spec, code_len, deployed_at: PUSHED_AT, deployed_by: "ana".into() };
        assert_eq!(store.deployments(job_type(name)).await.unwrap(), [expected]);
        assert_eq!(store.deployed_code(job_type(name), digest).await.unwrap().as_deref(), Some(code));
    }
}
