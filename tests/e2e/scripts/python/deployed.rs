//! Python scripts that are deployed over HTTP.

use serde_json::json;

use super::support::{compile_engine, returning};
use crate::deployments::support::{start, with};

#[test]
fn a_script_runs_with_its_secrets_and_a_mistake_is_refused_with_its_line() {
    compile_engine();
    let served = start("");
    let source = format!("import os\n{}", returning("len(os.environ['API_KEY'])"));
    let deployment = json!({ "language": "python", "source": source });
    served.deploy("acme.a", &with(deployment, "secrets", json!({ "API_KEY": "twelve bytes" })));
    assert_eq!(served.result("acme.a"), "12");

    let broken = json!({ "language": "python", "source": "import os\n\ndef handle(:\n" });
    served.try_deploy("acme.a", &broken).refusal(422, "invalid_code", &["acme.a.py", "3", "SyntaxError"]);
    assert_eq!(served.result("acme.a"), "12");
}
