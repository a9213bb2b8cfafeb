"""Runs and edits the component that componentize-py has linked."""
