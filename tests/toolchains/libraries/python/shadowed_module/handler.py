import queue


def handle(payload, ctx):
    return queue.__file__
