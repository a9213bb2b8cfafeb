"""Enqueues jobs and sends signals with SQL, on a database connection of the application."""
