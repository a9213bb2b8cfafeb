"""Compares what a module computes at its top level with what it computes in a job."""

import json
import os
import random
import time
import uuid

from wit_world import exports
from wit_world.imports import types


def observe() -> dict:
    return {
        "greeting": os.environ.get("GREETING"),
        "time": time.time(),
        "own_generator": random.Random().random(),
        "shared_generator": random.random(),
        "uuid": str(uuid.uuid4()),
    }


TOP_LEVEL = observe()
GENERATOR = random.Random()


class Handler(exports.Handler):
    def handle(self, job: types.Job) -> str:
        match json.loads(job.payload):
            case "missing key":
                return os.environ["MISSING"]
            case "late import":
                import csv

                return csv.__name__
        return json.dumps({"top_level": TOP_LEVEL, "in_job": observe(), "top_level_generator": GENERATOR.random()})
