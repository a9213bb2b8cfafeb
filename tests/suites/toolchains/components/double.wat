(component
  (core module $module
    (func (export "double") (param i32) (result i32)
      (i32.add (local.get 0) (local.get 0))))
  (core instance $instance (instantiate $module))
  (func (export "double") (param "n" u32) (result u32)
    (canon lift (core func $instance "double"))))
