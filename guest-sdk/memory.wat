;; Implements the interface `memory` of engine.wit for an engine in any language.
;;
;; This is an adapter module for wit-component. It keeps no state in the engine's memory, so it can overwrite all of
;; it. The engine's stack must come first in its memory and be $stack-size bytes long. The stack is empty between calls,
;; so it isn't part of the state, and this module uses its far end for arguments and results.
(module
  (import "env" "memory" (memory 0))

  (global $stack-size i32 (i32.const 2097152))
  (global $scratch i32 (i32.const 1024))

  ;; Returns where the host puts a patch.
  (func (export "cabi_export_realloc") (param i32 i32 i32 i32) (result i32)
    (global.get $scratch))

  (func $length (result i32)
    (i32.sub (i32.shl (memory.size) (i32.const 16)) (global.get $stack-size)))

  (func (export "jobq:engine/memory#read") (result i32)
    (i32.store (global.get $scratch) (global.get $stack-size))
    (i32.store offset=4 (global.get $scratch) (call $length))
    (global.get $scratch))

  (func (export "jobq:engine/memory#write") (param $length i32) (param $run i32) (param $patch-length i32)
    (local $end i32)
    (local $size i32)

    (if (i32.gt_u (local.get $length) (call $length))
      (then
        (if (i32.eq (memory.grow (i32.shr_u (i32.sub (local.get $length) (call $length)) (i32.const 16))) (i32.const -1))
          (then unreachable))))

    (local.set $end (i32.add (local.get $run) (local.get $patch-length)))
    (block $done
      (loop $next
        (br_if $done (i32.ge_u (local.get $run) (local.get $end)))
        (local.set $size (i32.load offset=4 (local.get $run)))
        (memory.copy
          (i32.add (global.get $stack-size) (i32.load (local.get $run)))
          (i32.add (local.get $run) (i32.const 8))
          (local.get $size))
        (local.set $run (i32.add (local.get $run) (i32.add (i32.const 8) (local.get $size))))
        (br $next)))))
