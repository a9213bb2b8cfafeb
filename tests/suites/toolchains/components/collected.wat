;; A program with legacy exceptions that keeps references on the stack across a `try`, and has a passive data segment.
;; It exits with 0 only if it catches its exception.
(module
  (import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32)))
  (type $box (struct (field i32)))
  (tag $thrown (param (ref $box) i32))
  (memory (export "memory") 1)
  (data $failure "\01")
  (elem declare func $throw)

  (func $throw
    (throw $thrown (struct.new_default $box) (i32.const 0)))

  (func (export "_start")
    (memory.init $failure (i32.const 0) (i32.const 0) (i32.const 1))
    struct.new_default $box
    ref.func $throw
    try
      try
        call $throw
      catch_all
        rethrow 0
      end
    catch $thrown
      call $exit
      drop
    end
    drop
    drop
    (call $exit (i32.load (i32.const 0)))))
