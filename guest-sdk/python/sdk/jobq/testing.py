"""Runs handlers and records jobs without a daemon. Only tests import this."""

from .fake.clients import AsyncRecordingClient, RecordedJob, RecordedSignal, RecordingClient
from .fake.context import FakeContext
from .fake.host import Crash
from .fake.responses import replay, response
from .fake.steps import FakeSteps

__all__ = [
    "AsyncRecordingClient",
    "Crash",
    "FakeContext",
    "FakeSteps",
    "RecordedJob",
    "RecordedSignal",
    "RecordingClient",
    "replay",
    "response",
]
