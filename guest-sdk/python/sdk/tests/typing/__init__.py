"""Samples for mypy and pyright. Both fail if a line that they are told to ignore has no error."""
