//! The packages that the engine contains. `tests/suites/toolchains` compares them with native runs.

use serde_json::json;

use super::support::{project, returning};

#[test]
fn they_are_imported_once() {
    let imports = "import jiter, lxml.etree, lxml.objectify, pydantic\nfrom PIL import Image, ImageFont\n";
    let uses = "[jiter.from_json(b'[1]'), lxml.etree.XML('<a>b</a>').text, Image.new('L', (2, 3)).size]";
    let attempt = project("").python(&format!("{imports}{}", returning(uses)));
    assert_eq!(attempt.result(), json!([[1], "b", [2, 3]]));
    assert_eq!(attempt.note(), None);
}

#[test]
fn a_handler_takes_and_returns_pydantic_models() {
    let source = r#"
from datetime import date
from pydantic import BaseModel, ConfigDict, Field

class Line(BaseModel):
    model_config = ConfigDict(strict=True)
    count: int = Field(gt=0)
    due_on: date = Field(alias="dueOn")

def handle(lines: list[Line], ctx) -> Line:
    return max(lines, key=lambda line: line.due_on)
"#;
    let project = project("");
    project.script("a.py", source);
    let attempt =
        project.attempt("a.py", r#"[{"count": 1, "dueOn": "2031-01-02"}, {"count": 2, "dueOn": "2030-01-02"}]"#);
    assert_eq!(attempt.result(), json!({"count": 1, "dueOn": "2031-01-02"}));
    assert_eq!(attempt.note(), None);

    let attempt = project.attempt("a.py", r#"[{"count": 0, "dueOn": "2031-01-02"}]"#);
    assert_eq!(attempt.error("failed"), "bad payload at [0].count: Input should be greater than 0");
    assert_eq!(attempt.report()["fatal"], true);
}

#[test]
fn a_number_is_never_rounded_on_its_way_to_the_decimal_of_a_model() {
    let models = "
from dataclasses import dataclass
from decimal import Decimal
from pydantic import BaseModel

class Price(BaseModel):
    amount: Decimal | None

class Point(BaseModel):
    amount: float

@dataclass
class Order:
    price: Price
";
    let project = project("");
    for (kind, field) in [("Price", "amount"), ("Point", "amount"), ("Order", "price.amount")] {
        let handler = format!("def handle(payload: {kind}, ctx):\n    return str(payload.{field})");
        project.script(&format!("{}.py", kind.to_lowercase()), &format!("{models}\n{handler}"));
    }

    let long = r#"{"amount": 1.123456789012345678}"#;
    let error = r#"bad payload: pydantic would round the number 1.123456789012345678; send it as a string"#;
    assert_eq!(project.attempt("price.py", long).error("failed"), error);
    assert_eq!(project.attempt("order.py", &format!(r#"{{"price": {long}}}"#)).error("failed"), error);

    assert_eq!(project.attempt("price.py", r#"{"amount": "1.123456789012345678"}"#).result(), "1.123456789012345678");
    assert_eq!(project.attempt("price.py", r#"{"amount": 19.99}"#).result(), "19.99");
    assert_eq!(project.attempt("point.py", long).result(), "1.1234567890123457");
}

#[test]
fn a_message_id_has_a_valid_domain() {
    let attempt = project("").python(&format!("import email.utils\n{}", returning("email.utils.make_msgid()")));
    assert!(attempt.result().as_str().unwrap().ends_with("@localhost>"), "{attempt:?}");
}

#[test]
fn another_package_is_refused_with_the_way_to_add_it() {
    let attempt = project("").python(&format!("import requests\n{}", returning("1")));
    assert!(attempt.load_error().contains("keep the script in jobs/"));
}
