"""Runs handlers in the application's own process. Start with `worker.py`."""
