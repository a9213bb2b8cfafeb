"""Importing modules during the build, without changing what they would do if they were imported in an attempt."""
