// The modules that guest-sdk/js/engine/bundle.js makes up for the engine's runtime. Their exports have the type `any`.

declare module '#implementations'
declare module '#methods'
declare module '#native'
declare module '#node-globals'
declare module '#status-codes'
declare module '__wasm_rquickjs_builtin/*'
