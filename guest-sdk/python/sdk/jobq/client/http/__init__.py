"""Requests to the daemon. Everything here runs on an event loop in a background thread."""
