;; A handler that logs its payload and returns it. It has no `component-type` section.
(module
  (import "jobq:handler/log@0.1.1" "write" (func $log (param i32 i32 i32)))
  (memory (export "memory") 1)
  (global $free (mut i32) (i32.const 64))

  (func (export "cabi_realloc") (param i32 i32 i32) (param $size i32) (result i32)
    (global.get $free)
    (global.set $free (i32.add (global.get $free) (local.get $size))))

  (func (export "jobq:handler/handler@0.1.1#handle")
    (param i32 i32 i32 i32) (param $payload i32) (param $length i32) (param i32 i32) (result i32)
    (call $log (i32.const 1) (local.get $payload) (local.get $length))
    ;; The result is at address 0, where the zeroed memory already reads as `ok`.
    (i32.store (i32.const 8) (local.get $payload))
    (i32.store (i32.const 12) (local.get $length))
    (i32.const 0)))
