//! Redaction never rewrites a result. One that contains a secret is withheld, and the job still completes.

use serde_json::json;

use crate::project::TestProject;

const KEY: &str = "-----BEGIN CERTIFICATE-----\nMIIBszCCAVmgAwIBAgIU\nc2VjcmV0IGxpbmU=\n-----END CERTIFICATE-----";

#[test]
fn a_result_is_stored_as_it_is_or_not_at_all() {
    let secrets = "secrets = { KEY = { env = 'KEY' }, URL = { env = 'URL' }, PASSWORD = { env = 'PASSWORD' } }";
    let project = TestProject::new(&format!("[jobs.echo]\n{secrets}\n"));
    project.plugin("echo", "echo");
    let _daemon = project.daemon_with(&[("KEY", KEY), ("URL", "redis://:orders@cache"), ("PASSWORD", "postgres")]);
    let echo = |text: &str| project.jobq(&["enqueue", "echo", &json!(text).to_string(), "--wait=5m"]);

    for innocent in [KEY.replace("c2VjcmV0", "b3RoZXIg"), "17 orders".to_owned()] {
        assert_eq!(echo(&innocent).stdout.trim_end(), json!(innocent).to_string());
    }
    for (text, name) in [(KEY, "KEY"), ("postgresql", "PASSWORD")] {
        let withheld = echo(text);
        assert!(withheld.code != 0 && withheld.stdout.is_empty(), "{withheld:?}");
        assert!(withheld.stderr.contains(&format!("it contains the secret {name}")), "{withheld:?}");
    }
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'completed' AND attempts = 1"), 4);
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE result IS NULL"), 2);
}

#[test]
fn the_password_in_a_secret_url_is_redacted_from_an_error() {
    let project = TestProject::new("[jobs.answers]\nsecrets = { URL = { env = 'URL' } }\n");
    project.plugin("answers", "answers");
    let _daemon = project.daemon_with(&[("URL", "postgres://shop:p%40ss-word@db/shop")]);
    let payload = json!({ "do": "fatal", "message": "{ password: 'p%40ss-word' } p@ss-word" });
    let error = project.await_death(&project.enqueue("answers", &payload.to_string(), &[]));
    assert_eq!(error, "{ password: '[secret URL]' } [secret URL]");
}
