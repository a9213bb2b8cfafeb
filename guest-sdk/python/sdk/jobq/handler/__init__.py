"""The handler API, written once over `host.py` for the sandbox, workers and tests."""
