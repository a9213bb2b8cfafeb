"""Enqueues jobs with SQL, on a database connection of the application."""
