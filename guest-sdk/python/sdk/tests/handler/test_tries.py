"""A step is retried by itself, and the handler gets what was stored."""

import asyncio
import pickle
from types import SimpleNamespace

from jobq import Fatal, RetryAfter, Snooze, StepFailed
from jobq.handler.answers import answer_to
from jobq.testing import FakeContext

from .support import WorkflowTest, throw


def error_with(**attributes):
    error = ValueError("no")
    vars(error).update(attributes)
    return error


class TriesTest(WorkflowTest):
    def test_a_step_uses_its_own_tries_before_the_handler_sees_its_failure(self):
        async def handle(options, ctx):
            await self.step(ctx, "ship", *[ValueError("no address")] * 9, **options)

        for options, tries in (({}, 3), ({"tries": 5}, 5)):
            self.setUp()
            for _ in range(2):
                with self.assertRaisesRegex(StepFailed, "^step `ship` failed: ValueError: no address$") as caught:
                    self.attempt(handle, options)
            self.assertEqual(len(self.ran), tries)
            self.assertIsInstance(answer_to(caught.exception), Fatal)

    def test_a_step_once_has_one_try(self):
        self.assertRaises(StepFailed, FakeContext().step_once, "wire", lambda: throw(ValueError(self.ran.append(1))))
        self.assertEqual(self.ran, [1])

    def test_retry_after_uses_a_try_and_snooze_does_not(self):
        async def handle(_, ctx):
            errors = [Snooze(seconds=5), RetryAfter("busy", seconds=7), Snooze(seconds=9)]
            return await self.step(ctx, "call", *errors, tries=2)

        for seconds in (5, 7, 9):
            self.assertEqual(self.suspend(handle), seconds)
            self.pass_seconds(seconds)
        self.assertEqual(self.attempt(handle), "call")

    def test_a_saga_refunds_once_and_never_ships_afterwards(self):
        async def handle(_, ctx):
            await self.step(ctx, "charge")
            try:
                await self.step(ctx, "ship", Fatal("out of stock"))
            except StepFailed:
                await self.step(ctx, "refund")
                raise

        for _ in range(2):
            self.assertRaises(StepFailed, self.attempt, handle)
        self.assertEqual(self.ran, ["charge", "ship", "refund"])

    def test_steps_behind_a_semaphore_go_on_while_others_back_off(self):
        async def handle(_, ctx):
            slots = asyncio.Semaphore(10)

            async def send(number):
                errors = [RetryAfter("busy", seconds=60)] if number % 20 == 7 else []
                async with slots:
                    return await self.step(ctx, str(number), *errors)

            return await asyncio.gather(*map(send, range(100)))

        self.pass_seconds(self.suspend(handle))
        self.assertEqual(len(self.ran), 100)
        self.assertEqual((self.attempt(handle), len(self.ran)), ([str(number) for number in range(100)], 105))

    def test_work_that_awaits_something_cancelled_has_failed(self):
        async def handle(_, ctx):
            return await self.step(ctx, "call", asyncio.CancelledError())

        self.assertEqual(self.attempt(handle), "call")

    def test_a_synchronous_step_is_refused_beside_an_async_step_but_not_beside_a_wait(self):
        async def handle(is_step, ctx):
            other = asyncio.create_task(self.step(ctx, "other") if is_step else ctx.sleep("other", 0))
            await asyncio.sleep(0)
            ctx.step("blocking", lambda: None)
            await other

        self.attempt(handle, False)
        self.setUp()
        self.assertRaisesRegex(Fatal, "`blocking` is synchronous.*`other`", self.attempt, handle, True)


class FailureTest(WorkflowTest):
    def failed(self, error):
        with self.assertRaises(StepFailed) as caught:
            FakeContext().step("call", lambda: throw(error), tries=1)
        return caught.exception

    def test_it_has_only_what_was_stored(self):
        failed = self.failed(FileNotFoundError(2, "no card"))
        for each in (failed, pickle.loads(pickle.dumps(failed))):
            fields = (each.step, each.name, each.message, each.code, each.status)
            self.assertEqual(fields, ("call", "FileNotFoundError", "[Errno 2] no card", 2, None))
        self.assertEqual((failed.__cause__, failed.__context__), (None, None))

    def test_the_code_is_a_string_or_an_integer(self):
        for code, expected in (("declined", "declined"), (51, 51), (True, None), (1.5, None), (print, None)):
            self.assertEqual(self.failed(error_with(code=code)).code, expected)

    def test_the_status_is_that_of_the_error_or_of_its_response(self):
        for attributes, expected in (
            ({"status": 404}, 404),
            ({"status": "failed", "status_code": 429}, 429),
            ({"response": SimpleNamespace(status_code=503)}, 503),
            ({"status": 1}, None),
        ):
            self.assertEqual(self.failed(error_with(**attributes)).status, expected)

    def test_an_error_that_cannot_be_read_still_has_its_name(self):
        class Hostile(Exception):
            code = property(lambda _: 1 // 0)

            def __str__(self):
                raise TypeError

        self.assertEqual(str(self.failed(Hostile())), "step `call` failed: Hostile")
