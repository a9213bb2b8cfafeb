"""The processes that the Python suites start. Each suite reaches this package through a symbolic link, `support`."""
