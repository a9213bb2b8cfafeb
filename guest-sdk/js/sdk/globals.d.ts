// A handler has Node's globals, such as `fetch`, `process` and `Buffer`.

/// <reference types="node" />
