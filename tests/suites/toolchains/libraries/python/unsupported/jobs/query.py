"""Queries PostgreSQL."""

import psycopg


def handle(payload):
    with psycopg.connect(payload["servers"]["postgres"]) as connection:
        return connection.execute("SELECT 1").fetchone()
