import functools
import unittest

from jobq import Fatal
from jobq.testing import FakeContext


def forwarding(handle):
    @functools.wraps(handle)
    def wrapper(*args, **options):
        return handle(*args, **options)

    return wrapper


class SignatureTest(unittest.TestCase):
    def test_the_context_is_optional(self):
        for handle in (lambda payload: payload, forwarding(lambda payload: payload)):
            self.assertEqual(FakeContext().run(handle, 7), 7)

    def test_a_handler_that_can_take_the_context_gets_it(self):
        seen = []
        for handle in (
            lambda _, ctx=None: seen.append(ctx),
            lambda *args: seen.append(args[1]),
            forwarding(lambda _, ctx: seen.append(ctx)),
        ):
            ctx = FakeContext()
            ctx.run(handle, 7)
            self.assertIs(seen.pop(), ctx)

    def test_a_decorator_can_use_the_context_itself(self):
        @functools.wraps(lambda payload: payload)
        def handle(payload, ctx):
            return ctx.attempt

        self.assertEqual(FakeContext().run(handle, 7), 1)

    def test_other_signatures_are_refused(self):
        for handle in (lambda: None, lambda payload, ctx, other: None, lambda payload, *, ctx: None):
            with self.assertRaisesRegex(Fatal, "one or two arguments"):
                FakeContext().run(handle, 7)
