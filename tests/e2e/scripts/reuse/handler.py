"""The payload names what to do. Every result has the number of jobs that this instance has begun."""

import asyncio
import atexit
import contextvars
import gc
import gzip
import inspect
import logging
import os
import select
import socket
import sys
import urllib.request
import weakref

user = contextvars.ContextVar("user", default=None)
semaphore = asyncio.Semaphore(1)
kept = []
jobs = 0
peer = None
old_context = None
is_armed = False
has_fired = False
is_held = False

# This registers an exit hook, as the connection pools of common libraries do.
weakref.finalize(semaphore, print, "finalized")


async def handle(payload, ctx):
    global jobs
    jobs += 1
    value = globals()[payload.pop("action", "nothing")](ctx, **payload)
    return {"jobs": jobs, "value": await value if inspect.isawaitable(value) else value}


async def when_armed(callback):
    global has_fired
    while not is_armed:
        await asyncio.sleep(0.001)
    has_fired = True
    callback()


def nothing(ctx):
    pass


def fail(ctx=None):
    raise ValueError("boom")


def print_text(ctx, text):
    print("console", text)
    os.write(1, f"stdout {text}\n".encode())
    logging.info("log %s", text)


def trace(ctx):
    return [os.environ.get("TRACEPARENT"), ctx.traceparent]


def context_variable(ctx, name):
    before = user.get()
    user.set(name)
    return before


def step(ctx):
    return ctx.step("charge", lambda: ctx.job_id)


async def race(ctx):
    async def loser():
        global is_held
        is_held = True
        try:
            await ctx.wait_for_signal("never")
        finally:
            is_held = False

    async def work():
        return 1

    was_held = is_held
    tasks = [asyncio.create_task(loser()), asyncio.create_task(ctx.step("winner", work))]
    await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    return was_held


def keep_context(ctx):
    global old_context
    old_context = ctx
    kept.extend([ctx.enqueue, ctx.http])


def use_old_context(ctx):
    enqueue, http = kept[-2:]
    uses = [
        lambda: old_context.job_id,
        lambda: old_context.step("old", lambda: 1),
        lambda: enqueue("a"),
        lambda: http.get("http://localhost:1"),
    ]
    return [error_of(use) for use in uses]


def error_of(use):
    try:
        use()
    except RuntimeError as error:
        return str(error)


def leave_timer(ctx):
    kept.append(asyncio.create_task(when_armed(lambda: None)))


def leave_failing_timer(ctx):
    asyncio.create_task(when_armed(fail))


def leave_failing_task(ctx):
    kept.append(asyncio.create_task(when_armed(fail)))


def leave_failing_callback(ctx):
    loop = asyncio.get_running_loop()
    kept.append(asyncio.create_task(when_armed(lambda: loop.call_soon(fail))))


def leave_exit(ctx):
    kept.append(asyncio.create_task(when_armed(lambda: sys.exit("told to exit"))))


def exit_in_own_task(ctx):
    leave_exit(ctx)
    return await_timer(ctx)


async def await_timer(ctx):
    global is_armed
    is_armed = True
    while not has_fired:
        await asyncio.sleep(0.001)


async def fail_in_own_timer(ctx):
    leave_failing_timer(ctx)
    await await_timer(ctx)


def leave_garbage(ctx):
    gc.disable()
    future = asyncio.Future()
    future.set_exception(ValueError("boom"))
    cycle = [future, when_armed(fail)]
    cycle.append(cycle)


def leave_failed_future(ctx):
    kept.append(asyncio.get_running_loop().create_future())
    kept[-1].set_exception(ValueError("boom"))


def collect_garbage(ctx):
    kept.clear()
    gc.collect()


async def contend(ctx):
    async def hold():
        async with semaphore:
            await asyncio.sleep(0)

    await asyncio.gather(hold(), hold())


def exit_hook(ctx):
    atexit.register(print, "flushed")


def leave_archive_open(ctx):
    global archive
    archive = gzip.open("/data/out.gz", "wb")
    archive.write(b"text")


def write_archive_at_exit(ctx):
    leave_archive_open(ctx)
    atexit.register(archive.write, b" at exit")


def read_archive(ctx):
    with gzip.open("/data/out.gz", "rt") as file:
        return file.read()


def ignore_response(ctx, port):
    return urllib.request.urlopen(f"http://127.0.0.1:{port}").status


def echo(ctx, port, bytes):
    global peer
    if peer is None:
        peer = socket.create_connection(("127.0.0.1", port))
    peer.sendall(b"\0" * bytes)
    while bytes > 0:
        bytes -= len(peer.recv(bytes))


def overlook_reset(ctx):
    """Makes the peer reset the connection, and lets the engine notice that without reading from the socket."""
    peer.sendall(b"!")
    poller = select.poll()
    poller.register(peer, select.POLLIN)
    poller.poll()
