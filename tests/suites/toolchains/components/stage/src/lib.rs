//! Adds its name to a list, and passes the list to the next stage.

wit_bindgen::generate!({ path: "../pipeline.wit", world: "middle" });

struct Stage;

impl exports::test::pipeline::stage::Guest for Stage {
    fn visit(mut names: Vec<String>) -> Vec<String> {
        names.push("rust".to_owned());
        test::pipeline::stage::visit(&names)
    }
}

export!(Stage);
