"""A top level that draws a random number, which must not be the same in all attempts."""

import random
import sys
import traceback

NUMBER = random.random()
IMPORTERS = [frame.f_code.co_name for frame, _ in traceback.walk_stack(sys._getframe())]


def handle(payload, ctx):
    return "call_handler" in IMPORTERS
