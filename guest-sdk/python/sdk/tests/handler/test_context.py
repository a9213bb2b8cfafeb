import asyncio
import contextlib
import datetime
import functools
import unittest

from jobq import EncodingError, FirstWait
from jobq.fake.context import NOON
from jobq.handler.answers import Fatal, Snooze, described
from jobq.testing import Crash, FakeContext, FakeSteps
from jobq.values.duration import milliseconds, seconds
from jobq.values.encoding import to_json


class StepTest(unittest.TestCase):
    def test_a_finished_step_is_not_repeated(self):
        store, runs = FakeSteps(), []
        for attempt in (1, 2):
            value = FakeContext(attempt=attempt, steps=store).step("count", lambda: runs.append(1) or len(runs))
            self.assertEqual(value, 1)
        self.assertEqual(store.values, {"count": 1})

    def test_the_first_attempt_sees_the_value_as_it_was_stored(self):
        self.assertEqual(FakeContext().step("pair", lambda: (1, {2: None})), [1, {"2": None}])

    def test_a_value_that_cannot_be_stored_is_fatal_even_if_it_is_caught(self):
        def attempt(value):
            def handle(_, ctx):
                with contextlib.suppress(BaseException):
                    ctx.step("x", lambda: value)
                ctx.step("instead", self.fail)

            FakeContext().run(handle, None)

        for value in (float("nan"), b"x", object()):
            self.assertRaisesRegex(Fatal, "^step `x` has run, but its value can't be encoded as JSON: ", attempt, value)
        self.assertRaisesRegex(Fatal, "more than 524288 bytes", attempt, "x" * 600_000)

    def test_a_crash_before_the_record_repeats_the_step(self):
        store, effects = FakeSteps(crash_in="charge"), []
        with self.assertRaises(Crash):
            FakeContext(steps=store).step("charge", lambda: effects.append(1))
        FakeContext(steps=store).step("charge", lambda: effects.append(2))
        self.assertEqual(effects, [1, 2])

    def test_a_crash_after_the_record_does_not(self):
        store, effects = FakeSteps(crash_after="charge"), []
        with self.assertRaises(Crash):
            FakeContext(steps=store).step("charge", lambda: effects.append(1))
        FakeContext(steps=store).step("charge", lambda: effects.append(2))
        self.assertEqual(effects, [1])

    def test_an_interrupted_step_once_is_refused(self):
        store = FakeSteps(crash_in="wire")
        with self.assertRaises(Crash):
            FakeContext(steps=store).step_once("wire", lambda: 1)
        with self.assertRaisesRegex(Fatal, "step `wire` was interrupted"):
            FakeContext(steps=store).run(lambda _, ctx: ctx.step_once("wire", self.fail), None)

    def test_names_are_unique_and_short(self):
        def handle(name, ctx):
            ctx.step("page:1", lambda: None)
            ctx.step(name, lambda: None)

        for name, why in (("page:1", "already used that name"), ("", "1 to 128 bytes"), ("é" * 65, "1 to 128 bytes")):
            self.assertRaisesRegex(Fatal, why, FakeContext().run, handle, name)

    def test_a_key_is_the_same_in_every_attempt(self):
        self.assertEqual(FakeContext(job_id="7", attempt=2).step_key("charge"), "7:charge")

    def test_sleep_snoozes_until_the_instant_that_the_first_attempt_stored(self):
        store = FakeSteps()
        hour = datetime.timedelta(hours=1)
        for later, left in ((0 * hour, 86_400), (9 * hour, 15 * 3600)):
            with self.assertRaises(Snooze) as caught:
                FakeContext(steps=store, now=NOON + later).run(lambda _, ctx: ctx.sleep("remind", "1d"), None)
            self.assertEqual(caught.exception.seconds, left)
        FakeContext(steps=store, now=NOON + 24 * hour).sleep("remind", "1d")

    def test_a_sleep_cannot_be_swallowed(self):
        def handle(_, ctx):
            ctx.step("before", lambda: ctx.enqueue("kept"))
            ctx.enqueue("uncommitted")
            for action in (lambda: ctx.sleep("grace", "30d"), lambda: ctx.step("after", int), lambda: ctx.progress(1)):
                with contextlib.suppress(BaseException):
                    action()
            return "done"

        ctx = FakeContext()
        with self.assertRaises(Snooze):
            ctx.run(handle, None)
        self.assertEqual(list(ctx.steps.values), ["before"])
        self.assertEqual(([job.type for job in ctx.follow_ups], ctx.shown), (["kept"], []))

    def test_an_async_step_is_awaited_in_every_attempt(self):
        async def handle(value, ctx):
            return await ctx.step("wait", functools.partial(asyncio.sleep, 0, value))

        store = FakeSteps()
        self.assertEqual([FakeContext(steps=store).run(handle, value) for value in (1, 2)], [1, 1])

    def test_a_lambda_cannot_be_an_async_step(self):
        for work in (lambda: asyncio.sleep(0), lambda: asyncio.create_task(asyncio.sleep(0))):

            async def handle(_, ctx):
                await ctx.step("wait", work)

            with self.assertRaisesRegex(Fatal, "pass an `async def` function"):
                FakeContext().run(handle, None)

    def test_a_sleep_can_be_awaited(self):
        async def handle(_, ctx):
            await ctx.sleep("first", 0)
            return await asyncio.gather(ctx.sleep("second", 0))

        self.assertEqual(FakeContext().run(handle, None), [None])


class EnqueueTest(unittest.TestCase):
    def test_the_payload_is_serialized_at_the_call(self):
        ctx, payload = FakeContext(), {"to": "a"}
        ctx.enqueue("mail", payload, in_=1.5, timeout="10m", after="7", key=None)
        payload["to"] = "b"
        self.assertEqual(ctx.follow_ups[0].payload, {"to": "a"})
        self.assertEqual(ctx.follow_ups[0].options, {"in_": 1500, "timeout": 600_000, "after": ["7"]})

    def test_a_start_time_may_be_in_the_future_or_in_the_past(self):
        ctx = FakeContext()
        times = [NOON + datetime.timedelta(hours=hours) for hours in (2, -2)]
        for at in times:
            ctx.enqueue("mail", at=at)
        self.assertEqual([job.options for job in ctx.follow_ups], [{"at": at} for at in times])

    def test_invalid_arguments_are_refused(self):
        ctx = FakeContext()
        for arguments, options, error in (
            (("mail", float("inf")), {}, "can't be encoded as JSON"),
            ((None,), {}, "not a job type"),
            (("mail",), {"priority": "high"}, "priority"),
            (("mail",), {"priority": 2**31}, "priority"),
            (("mail",), {"timeout": "soon"}, "duration"),
            (("mail",), {"delay": 1}, "no option delay"),
            (("mail",), {"at": "tomorrow"}, "expected a datetime"),
            (("mail",), {"at": NOON, "in_": 0}, "cannot be used together"),
        ):
            with self.assertRaisesRegex((TypeError, ValueError), error):
                ctx.enqueue(*arguments, **options)
        self.assertEqual(ctx.follow_ups, [])

    def test_a_job_belongs_to_the_step_of_its_task(self):
        async def work(ctx, name):
            await asyncio.sleep(0)
            ctx.enqueue(name)
            await asyncio.sleep(0)
            if name == "fails":
                raise ValueError

        async def handle(_, ctx):
            parts = (ctx.step(name, functools.partial(work, ctx, name)) for name in ("fails", "succeeds"))
            await asyncio.gather(*parts, return_exceptions=True)

        ctx = FakeContext()
        ctx.run(handle, None)
        self.assertEqual([job.type for job in ctx.follow_ups], ["succeeds"])


class DurationTest(unittest.TestCase):
    def test_durations_are_text_numbers_or_timedeltas(self):
        for value, wanted in (
            ("1d", 86_400),
            ("1h 30m", 5400),
            ("1h30min", 5400),
            ("500ms", 0.5),
            ("1.5s", 1.5),
            (7, 7),
            (datetime.timedelta(days=1), 86_400),
        ):
            self.assertEqual(seconds(value), wanted)
        for value in ("", "1", "1 day", "d", "-1d", float("nan"), float("inf")):
            with self.assertRaises(ValueError):
                seconds(value)

    def test_a_negative_duration_is_zero(self):
        self.assertEqual([seconds(-1), seconds(datetime.timedelta(days=-1))], [0, 0])

    def test_a_delay_of_years_is_not_shortened(self):
        self.assertEqual(milliseconds(seconds("1000d")), 1000 * 86_400_000)

    def test_milliseconds_are_rounded_up(self):
        self.assertEqual([milliseconds(value) for value in (0.0011, 0.001, 0.1, -5.0, 30)], [2, 1, 100, 0, 30_000])


class EncodingTest(unittest.TestCase):
    def test_what_is_not_json_is_refused(self):
        for value in (float("nan"), [float("inf")], {"x": float("-inf")}, b"x", {1: object()}):
            with self.assertRaisesRegex(EncodingError, r"^result\S* can't be encoded as JSON: "):
                to_json(value, "result")

    def test_datetimes_and_the_like_become_text(self):
        value = {"at": datetime.date(2026, 1, 2), "step": FirstWait("a", {1})}
        self.assertEqual(to_json(value, "x"), '{"at":"2026-01-02","step":{"name":"a","value":[1]}}')

    def test_text_is_not_escaped_and_instants_are_in_utc(self):
        value = ["é😀\udc80", datetime.datetime.fromisoformat("2026-01-02T13:00+01:00")]
        self.assertEqual(to_json(value, "x"), '["é😀\\udc80","2026-01-02T12:00:00.000Z"]')


class DescribedTest(unittest.TestCase):
    def test_it_starts_with_type_and_message(self):
        self.assertRegex(
            caught(lambda: [][1]), r"^IndexError: list index out of range\n    at <lambda> \(.*test_context.py:\d+\)\n"
        )

    def test_it_names_the_cause(self):
        def outer():
            try:
                {}["width"]
            except KeyError as error:
                raise ValueError("no size") from error

        self.assertRegex(caught(outer), r"(?s)^ValueError: no size\n    at .*\ncaused by: KeyError: 'width'\n    at ")

    def test_it_is_unicode(self):
        def surrogate():
            raise ValueError("\ud800")

        self.assertTrue(caught(surrogate).startswith("ValueError: ?\n    at surrogate "))

    def test_it_is_bounded(self):
        def long():
            raise ValueError("x" * 1_000_000)

        self.assertEqual(len(caught(long)), 4000)


def caught(act) -> str:
    try:
        act()
    except Exception as error:
        return described(error)
    raise AssertionError("nothing was raised")
