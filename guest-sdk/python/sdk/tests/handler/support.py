"""What the tests of workflows share."""

import asyncio
import datetime
import unittest

from jobq import Snooze
from jobq.fake.context import NOON
from jobq.testing import FakeContext, FakeSteps


class WorkflowTest(unittest.TestCase):
    """The attempts of one job."""

    def setUp(self):
        self.store = FakeSteps()
        self.now = NOON
        # The names of the steps whose work has run.
        self.ran = []

    def attempt(self, handle, payload=None):
        return FakeContext(steps=self.store, now=self.now).run(handle, payload)

    def suspend(self, handle, payload=None):
        """Runs an attempt that must suspend the job, and returns for how many seconds."""
        with self.assertRaises(Snooze) as caught:
            self.attempt(handle, payload)
        return caught.exception.seconds

    def pass_seconds(self, seconds):
        self.now += datetime.timedelta(seconds=seconds)

    def step(self, ctx, name, *errors, **options):
        """An async step that raises each of `errors` in turn, and then returns its name."""

        async def work():
            self.ran.append(name)
            if self.ran.count(name) <= len(errors):
                raise errors[self.ran.count(name) - 1]
            return name

        return ctx.step(name, work, **options)


async def race(*coroutines):
    """Returns the value of the only winner, and cancels the others."""
    tasks = [asyncio.create_task(coroutine) for coroutine in coroutines]
    [winner], losers = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    for loser in losers:
        loser.cancel()
    return winner.result()


def throw(error):
    raise error
