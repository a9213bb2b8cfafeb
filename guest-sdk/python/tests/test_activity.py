import asyncio
import contextvars
import datetime
import math
import textwrap
import threading
import unittest

from jobq.answers import Snooze
from jobq.testing import NOON, FakeContext, FakeSteps

DAY = 86_400


def library(name, source):
    """Returns the globals of a module that counts as installed."""
    module = {"__name__": name, "asyncio": asyncio}
    exec(compile(textwrap.dedent(source), f"/site-packages/{name}.py", "exec"), module)
    return module


anyio = library(
    "anyio.abc",
    """
    class Resource:
        def __init__(self, closed):
            self.closed = closed

        async def __aenter__(self):
            pass

        async def __aexit__(self, *_):
            await self.closed

    class TaskGroup(Resource):
        async def __aexit__(self, *_):
            await self.closed
    """,
)

client = library(
    "client",
    """
    def call_later(delay, callback, *args):
        asyncio.get_running_loop().call_later(delay, callback, *args)

    async def connect(group):
        async with group:
            pass
    """,
)


def resolved_by_a_thread():
    loop = asyncio.get_running_loop()
    future = loop.create_future()
    threading.Timer(0.1, loop.call_soon_threadsafe, [future.set_result, None]).start()
    return future


def race(start):
    """Returns a handler that races what `start` returns with a sleep of a day."""

    async def handle(_, ctx):
        work = asyncio.ensure_future(start(asyncio.get_running_loop()))
        deadline = asyncio.create_task(ctx.sleep("deadline", "1d"))
        ended, _ = await asyncio.wait([work, deadline], return_when="FIRST_COMPLETED")
        deadline.cancel()
        return "work" if work in ended else "deadline"

    return handle


def finish(handle):
    """Runs attempts until one returns. Returns its result, and the seconds for which the job was suspended."""
    store = FakeSteps()
    seconds = 0
    for _ in range(10):
        try:
            now = NOON + datetime.timedelta(seconds=seconds)
            return FakeContext(steps=store, now=now).run(handle, None), seconds
        except Snooze as snooze:
            seconds += math.ceil(snooze.seconds)
    raise AssertionError("the job keeps waking up")


class ActivityTest(unittest.TestCase):
    def test_a_callback_beats_a_longer_sleep(self):
        def later(loop):
            future = loop.create_future()
            loop.call_later(0.3, future.set_result, None)
            return future

        def in_an_hour(loop):
            event = asyncio.Event()
            loop.call_at(loop.time() + 3600, event.set, context=contextvars.copy_context())
            return event.wait()

        def in_two_stages(loop):
            future = loop.create_future()
            loop.call_later(60, lambda: loop.call_later(60, future.set_result, None))
            return future

        self.assertEqual(finish(race(later)), ("work", 1))
        self.assertEqual(finish(race(in_an_hour)), ("work", 3600))
        self.assertEqual(finish(race(in_two_stages)), ("work", 120))

    def test_a_callback_that_is_cancelled_or_never_due_does_not_wake_the_job(self):
        def start(loop):
            future = loop.create_future()
            loop.call_later(5, future.set_result, None).cancel()
            loop.call_later(math.inf, future.set_result, None)
            return future

        self.assertEqual(finish(race(start)), ("deadline", DAY))

    def test_a_short_timer_of_a_library_gets_to_fire(self):
        def start(loop):
            future = loop.create_future()
            client["call_later"](0.1, future.set_result, None)
            return future

        self.assertEqual(finish(race(start)), ("work", 0))

    def test_a_heartbeat_does_not_keep_the_job_from_being_suspended(self):
        def own(loop):
            loop.call_later(0.05, own, loop)
            return loop.create_future()

        def of_a_library(loop):
            client["call_later"](0.05, of_a_library, loop)
            return loop.create_future()

        for start in (own, of_a_library):
            self.assertEqual(finish(race(start)), ("deadline", DAY))

    def test_closing_a_resource_of_anyio_is_work(self):
        async def close(_):
            async with anyio["Resource"](resolved_by_a_thread()):
                pass

        self.assertEqual(finish(race(close)), ("work", 0))

    def test_a_task_group_of_anyio_is_work_only_in_a_library(self):
        async def own(loop):
            async with anyio["TaskGroup"](loop.create_future()):
                pass

        def connect(_):
            return client["connect"](anyio["TaskGroup"](resolved_by_a_thread()))

        self.assertEqual(finish(race(own)), ("deadline", DAY))
        self.assertEqual(finish(race(connect)), ("work", 0))
