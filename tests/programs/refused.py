"""Published modules that can't run, and what the error must say about them."""

from case import Refusal
from packages import Package

REFUSED = [
    Refusal(
        "threads",
        Package("npm", "@node-rs/argon2-wasm32-wasi", "2.2.1").file("argon2.wasm32-wasi.wasm"),
        ["threads", "thread-spawn"],
    ),
    Refusal(
        "node-api",
        Package("npm", "@node-rs/crc32-wasm32-wasi", "1.10.6").file("crc32.wasm32-wasi.wasm"),
        ["Node-API", "napi_is_typedarray", "napi_get_typedarray_info"],
    ),
    Refusal(
        "emscripten",
        Package("npm", "sql.js", "1.17.0").file("dist/sql-wasm.wasm"),
        ["Emscripten"],
    ),
    Refusal(
        "wasm-bindgen",
        Package("npm", "@resvg/resvg-wasm", "2.6.2").file("index_bg.wasm"),
        ["wasm-bindgen", "__wbindgen_memory", "__wbindgen_throw"],
    ),
    Refusal(
        "go-js",
        Package("npm", "esbuild-wasm", "0.28.2").file("esbuild.wasm"),
        ["JavaScript", "runtime.scheduleTimeoutEvent", "runtime.clearTimeoutEvent"],
    ),
    Refusal(
        "ruby-js",
        Package("npm", "@ruby/3.4-wasm-wasi", "2.10.1").file("dist/ruby.wasm"),
        ["JavaScript", "rb-js-abi-host", "canonical_abi"],
    ),
    Refusal(
        "legacy-exceptions",
        Package("npm", "pandoc-wasm", "1.1.0").file("src/pandoc.wasm"),
        ["legacy", "exception"],
    ),
]
