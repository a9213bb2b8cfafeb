//! The bindings of the handler contract and of the engine's own interfaces. WASI's come from the `wasip2` crate.

wit_bindgen::generate!({
    path: ["../../../wit", "../../engine.wit", "../../modes.wit"],
    inline: "
        package jobq:javascript;

        world javascript {
            import jobq:engine/source;
            import jobq:engine/trace;
            import jobq:files/modes;
            import jobq:handler/context@0.1.1;
            import jobq:handler/log@0.1.1;
            import jobq:handler/queue@0.1.1;
            import jobq:handler/reuse@0.1.1;
            import jobq:handler/tls@0.1.1;
            import jobq:handler/workflow@0.1.1;

            export jobq:engine/script;
            export jobq:handler/handler@0.1.1;
        }
    ",
    world: "jobq:javascript/javascript",
    generate_all,
    pub_export_macro: true,
});
