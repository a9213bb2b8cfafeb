"""Validates its payload."""

import jsonschema


def handle(payload):
    jsonschema.validate(payload, {"type": "object"})
