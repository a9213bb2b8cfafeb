"""Corrects what the SQLite in the engine does differently from one on Linux."""
