"""What runs inside the component: connects the handler to the host, and fills the gaps of CPython on WASI.

Handlers don't import this package, and most of it can't be imported natively.
"""
