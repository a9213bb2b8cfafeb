"""What runs inside the engine: loads a script, connects it to the host, and fills the gaps of CPython on WASI.

Handlers don't import this package, and most of it can't be imported natively.
"""
