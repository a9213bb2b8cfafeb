;; Helpers for preview 1 guests, in the notation of guest.rs. Descriptor 3 is the granted directory.

;; Opens a file for reading and writing.
(func $open (param i32 i32) (result i32)
  (drop (call $path_open [3] [1] (local.get 0) (local.get 1) [1] [66L] [0L] [0] [0]))
  [*0])

;; Returns a list of one buffer of this length.
(func $buffer (param $len i32) (result i32 i32)
  (i32.store [256] [0x100000])
  (i32.store [260] [len])
  [256] [1])

;; Returns a new file name.
(func $name (result i32 i32)
  (drop (call $random_get [272] [8]))
  (i64.store [272] (i64.or (i64.and (i64.load [272]) [0x0f0f0f0f0f0f0f0fL]) [0x4040404040404040L]))
  [272] [8])

;; Opens a device for reading and writing. Descriptor 4 is the root.
(func $device (param i32 i32) (result i32)
  (if (call $path_open [4] [1] (local.get 0) (local.get 1) [0] [66L] [0L] [0] [0]) (then unreachable))
  [*0])
