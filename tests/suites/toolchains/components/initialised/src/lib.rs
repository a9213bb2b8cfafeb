//! Each function uses one part of the standard library. Wizer calls one of them, and then a job calls one.

use std::hash::{BuildHasher, RandomState};
use std::{env, fs};

wit_bindgen::generate!({
    inline: "
        package test:initialised;

        world initialised {
            export nothing: func();
            export greeting: func() -> option<string>;
            export can-write: func() -> bool;
            export print: func();
            export hash: func() -> string;
        }
    ",
});

struct Initialised;

impl Guest for Initialised {
    fn nothing() {}

    fn greeting() -> Option<String> {
        env::var("GREETING").ok()
    }

    fn can_write() -> bool {
        fs::write("/tmp/file", "text").is_ok()
    }

    fn print() {
        println!("hello");
    }

    fn hash() -> String {
        RandomState::new().hash_one(0).to_string()
    }
}

export!(Initialised);
