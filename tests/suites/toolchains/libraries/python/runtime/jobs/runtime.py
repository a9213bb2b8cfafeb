"""The standard library, compared with CPython."""

import asyncio
import atexit
import contextvars
import copy
import functools
import os
from pathlib import Path

from jobq import Fatal

ENVIRONMENT = copy.copy(os.environ)
HERE = Path(__file__).parent.parent
MENU = (HERE / "data/menu.txt").read_text(encoding="utf-8")


def handle(payload, ctx):
    return globals()[payload["check"]](Path(payload["dir"]), ctx)


def error_of(action, *args):
    try:
        action(*args)
    except Exception as error:
        return type(error).__name__
    return "no error"


def project_files(directory, _):
    import glob
    import importlib.resources
    import inspect
    import pkgutil
    import shutil
    import zipfile

    from helpers import late

    shutil.copytree(HERE / "data", directory / "copy")
    shutil.copy("data/menu.txt", directory)
    with zipfile.ZipFile(directory / "a.zip", "w") as archive:
        archive.write("data/menu.txt")
    with open(os.devnull, "w") as null:
        null.write("nothing")
    descriptor = os.open("data/menu.txt", os.O_RDONLY)
    return [
        MENU,
        late.VALUE,
        inspect.getsource(late),
        os.read(descriptor, 3).decode(),
        (directory / "copy/menu.txt").read_text(),
        importlib.resources.files("helpers").joinpath("rates.json").read_text(),
        [module.name for module in pkgutil.iter_modules(["helpers"])],
        [glob.glob("data/*"), list(os.walk("data")), [path.name for path in HERE.rglob("menu.*")]],
        [os.path.getsize("data/../data/menu.txt"), Path("data").resolve() == HERE / "data", os.path.exists("none")],
        [error_of(open, "none"), error_of(open, "data"), error_of(os.listdir, "pyproject.toml")],
        [error_of(os.path.exists, None), "pyproject.toml" in os.listdir()],
    ]


def private_files(*_):
    return sorted(os.listdir("settings"))


def writing_to_the_project(*_):
    Path("report.txt").write_text("lost")


def copied_environment(*_):
    return ENVIRONMENT.get("GREETING")


def late_imports(*_):
    import csv
    import decimal
    import email.message
    import io
    import mimetypes
    import sqlite3
    import statistics
    import uuid
    import xml.dom.minidom

    message = email.message.EmailMessage()
    message["Subject"] = "Grüße"
    return [
        message.as_string(),
        list(csv.reader(io.StringIO('a,"b,c"'))),
        str(statistics.mean([decimal.Decimal("0.1"), decimal.Decimal("0.2")])),
        xml.dom.minidom.parseString("<a b='1'/>").documentElement.toxml(),
        sqlite3.connect(":memory:").execute("select 1 + 1").fetchone(),
        ["é".encode(codec).hex() for codec in ("cp037", "mac_roman", "utf-16-le")],
        [mimetypes.guess_type("a.pdf")[0], str(uuid.uuid5(uuid.NAMESPACE_DNS, "a"))],
    ]


def time_zones(*_):
    import zoneinfo
    from datetime import datetime

    zone = zoneinfo.ZoneInfo("Europe/Berlin")
    noons = [datetime(2026, month, 1, 12, tzinfo=zone).isoformat() for month in (1, 7)]
    return [noons, "Asia/Tokyo" in zoneinfo.available_timezones(), error_of(zoneinfo.ZoneInfo, "Mars/Olympus")]


def temporary_files(*_):
    import tempfile

    with tempfile.TemporaryDirectory() as directory, tempfile.NamedTemporaryFile(dir=directory) as named:
        named.write(b"named")
        named.flush()
        content = Path(named.name).read_text()
    with tempfile.TemporaryFile("w+") as anonymous:
        anonymous.write("anonymous")
        anonymous.seek(0)
        return [content, anonymous.read(), os.path.exists(directory), Path.home().is_dir()]


def many_files(directory, _):
    for number in range(5000):
        open(directory / str(number), "w").write("x")
    return sum(len(path.read_text()) for path in directory.iterdir())


def key_derivation(*_):
    import hashlib

    return [hashlib.pbkdf2_hmac(name, b"pw", b"salt", 9, size).hex() for name, size in (("sha256", None), ("sha1", 50))]


def date_formats(*_):
    from datetime import datetime

    moment = datetime(2026, 3, 5, 19, 8)
    return [moment.strftime(each) for each in ("%-d %B at %l:%M%P", "%^a %k %-l 100%%l", "%Z", "")]


def unknown_date_format(*_):
    import time

    return time.strftime("%Y %Q")


def other_locale(*_):
    import locale

    locale.setlocale(locale.LC_ALL, "")
    locale.setlocale(locale.LC_ALL, locale.setlocale(locale.LC_ALL))
    locale.setlocale(locale.LC_ALL, "de_DE.UTF-8")


def log_configuration(directory, _):
    import logging

    logging.getLogger("report").warning("%d", "not a number")
    logging.basicConfig(filename=directory / "log", format="%(funcName)s %(threadName)s %(message)s")
    logging.warning("written")
    return (directory / "log").read_text()


def timed_waits(*_):
    import queue
    import threading
    import time

    start = time.monotonic()
    return [threading.Event().wait(0.1), time.monotonic() - start >= 0.1, error_of(queue.Queue().get, True, 0.01)]


def waiting_task(*_):
    import queue
    from concurrent.futures import ThreadPoolExecutor

    items = queue.Queue()
    with ThreadPoolExecutor() as pool:
        pool.submit(items.get)
        items.put("never processed")


def thread_pool(*_):
    from concurrent.futures import ThreadPoolExecutor

    started, variable = [], contextvars.ContextVar("variable")
    with ThreadPoolExecutor(1, initializer=started.append, initargs=["once"]) as pool:
        pool.submit(variable.set, "leaked").result()
        started.append(variable.get(None))
        failure = pool.submit(int, "x").exception()
        return [list(pool.map(abs, [-1, -2])), type(failure).__name__, started, asyncio.run(asyncio.to_thread(abs, -3))]


def unnoticed_pool_error(*_):
    from concurrent.futures import ThreadPoolExecutor

    with ThreadPoolExecutor() as pool:
        pool.map(int, ["x"])


def unnoticed_pool_error_in_step(_, ctx):
    ctx.step("parse", unnoticed_pool_error, tries=1)
    raise Fatal("the step was stored")


def thread(*_):
    import threading

    threading.Thread(target=print).start()


def unclosed_file(*_):
    """Only code that runs after the handler can see the file, and only a trap can report what it saw."""
    import gzip

    class Witness:
        def __del__(self, decompress=gzip.decompress, path=Path("/tmp/log.gz"), abort=os.abort):
            if decompress(path.read_bytes()) == b"written at exit":
                abort()

    global witness, log
    witness, log = Witness(), gzip.open("/tmp/log.gz", "wb")
    atexit.register(log.write, b"written at exit")


async def async_steps(_, ctx):
    async def work(number):
        await barrier.wait()
        return number

    barrier = asyncio.Barrier(3)
    return await asyncio.gather(*(ctx.step(f"part:{n}", functools.partial(work, n)) for n in range(3)))


async def forgotten_task(*_):
    async def work():
        for _ in range(100):
            await asyncio.sleep(0)
        raise Fatal("the task ran to its end")

    asyncio.create_task(work())


async def forgotten_timers(*_):
    async def resist():
        try:
            await asyncio.sleep(3600)
        finally:
            await asyncio.sleep(3600)

    asyncio.create_task(resist())
    asyncio.get_running_loop().call_later(3600, int, "x")
    return "done"


async def forgotten_endless_task(*_):
    async def spin():
        while True:
            await asyncio.sleep(0)

    asyncio.create_task(spin())
    return "done"


def wait_in_thread_pool(_, ctx):
    from concurrent.futures import ThreadPoolExecutor

    with ThreadPoolExecutor() as pool:
        pool.submit(ctx.wait_for_signal, "approve")


async def timeout_around_wait(_, ctx):
    await asyncio.wait_for(ctx.wait_for_signal("approve"), 3600)


async def forgotten_step(_, ctx):
    ctx.step("mail", functools.partial(asyncio.sleep, 0))


async def forgotten_await(*_):
    asyncio.sleep(0)


def forgotten_await_in_step(_, ctx):
    def work():
        asyncio.sleep(0)

    ctx.step("mail", work, tries=1)
    raise Fatal("the step was stored")


async def forgotten_gather(*_):
    asyncio.gather(asyncio.to_thread(int, "x"))


async def forgotten_executor(*_):
    asyncio.get_running_loop().run_in_executor(None, int, "x")


# Futures that outlive the handler, so that asyncio never warns about them.
kept = []


async def kept_executor(*_):
    kept.append(asyncio.get_running_loop().run_in_executor(None, int, "x"))


async def kept_gather(*_):
    kept.append(asyncio.gather(asyncio.to_thread(int, "x")))


async def kept_shield(*_):
    kept.append(asyncio.shield(asyncio.to_thread(int, "x")))


async def kept_task(*_):
    kept.append(asyncio.create_task(asyncio.to_thread(int, "x")))
    await asyncio.wait(kept)


def forgotten_executor_on_own_loop(*_):
    asyncio.run(forgotten_executor())


def kept_executor_on_own_loop(*_):
    asyncio.run(kept_executor())


def kept_task_on_own_loop(*_):
    asyncio.run(kept_task())


def failed_callback_on_own_loop(*_):
    async def main():
        asyncio.get_running_loop().call_soon(int, "x")

    asyncio.run(main())


def failed_cleanup_on_own_loop(*_):
    async def clean_up():
        try:
            await asyncio.sleep(3600)
        finally:
            int("x")

    async def main():
        kept.append(asyncio.create_task(clean_up()))
        await asyncio.sleep(0)

    asyncio.run(main())


def forgotten_executor_before_step(_, ctx):
    asyncio.run(forgotten_executor())
    ctx.step("mail", lambda: None)
    raise Fatal("the step was stored")


async def fail_after(seconds):
    await asyncio.sleep(seconds)
    int("x")


async def forgotten_direct_task(*_):
    asyncio.Task(fail_after(0))


async def forgotten_eager_task(*_):
    asyncio.get_running_loop().set_task_factory(asyncio.eager_task_factory)
    asyncio.create_task(fail_after(0))


def kept_direct_task_on_own_loop(*_):
    async def main():
        kept.append(asyncio.Task(fail_after(0)))
        await asyncio.wait(kept)

    asyncio.run(main())


async def failed_callback_with_exception_handler(*_):
    loop = asyncio.get_running_loop()
    loop.set_exception_handler(lambda loop, context: None)
    loop.call_soon(int, "x")


def forgotten_task_with_exception_handler(*_):
    async def main():
        asyncio.get_running_loop().set_exception_handler(lambda loop, context: None)
        await asyncio.wait([asyncio.create_task(fail_after(0))])

    asyncio.run(main())


async def forgotten_task_from_callback(*_):
    asyncio.get_running_loop().call_soon(lambda: asyncio.create_task(fail_after(0)))


async def forgotten_task_beside_endless_ones(*_):
    async def tick():
        await asyncio.sleep(0.1)
        asyncio.create_task(tick())

    asyncio.create_task(fail_after(0))
    asyncio.create_task(tick())


async def forgotten_task_of_step(_, ctx):
    await asyncio.wait([asyncio.create_task(ctx.step("mail", functools.partial(fail_after, 0), tries=1))])


async def leave_task(ctx, work, start=asyncio.create_task):
    """Stores a step that has left a task running. The task's work begins once the step is stored."""
    stored = asyncio.Event()

    async def work_after_step():
        await stored.wait()
        await work

    async def notify():
        start(work_after_step())

    await ctx.step("notify", notify)
    stored.set()


def start_and_keep(work):
    kept.append(asyncio.create_task(work))


async def failure_after_step(_, ctx):
    await leave_task(ctx, fail_after(0))


async def failure_after_step_before_sleep(_, ctx):
    await leave_task(ctx, fail_after(0.05))
    await ctx.sleep("grace", "1d")


async def kept_failure_after_step_before_sleep(_, ctx):
    await leave_task(ctx, fail_after(0.05), start_and_keep)
    await ctx.sleep("grace", "1d")


async def failure_after_step_before_retry(_, ctx):
    await leave_task(ctx, fail_after(0.05))
    raise ConnectionError


async def failure_after_step_that_is_rethrown(_, ctx):
    await leave_task(ctx, fail_after(0.05), start_and_keep)
    await kept[0]


async def failure_after_step_that_is_caught(_, ctx):
    await leave_task(ctx, fail_after(0.05), start_and_keep)
    await asyncio.gather(*kept, return_exceptions=True)
    await ctx.sleep("grace", "1d")


async def success_after_step_before_retry(_, ctx):
    await leave_task(ctx, asyncio.sleep(0.05))
    raise ConnectionError


async def endless_task_of_step_before_retry(_, ctx):
    await leave_task(ctx, asyncio.sleep(3600))
    raise ConnectionError


async def direct_task_of_step_before_retry(_, ctx):
    await leave_task(ctx, asyncio.sleep(3600), asyncio.Task)
    raise ConnectionError


async def failed_generator_cleanup(*_):
    async def rows():
        try:
            yield 1
        finally:
            int("x")

    kept.append(rows())
    await anext(kept[0])


async def caught_late_in_forgotten_task(*_):
    async def work():
        await asyncio.gather(asyncio.sleep(0), fail_after(0), return_exceptions=True)

    asyncio.create_task(work())


async def formatted_task_of_step(_, ctx):
    task = asyncio.create_task(ctx.step("mail", functools.partial(asyncio.sleep, 0, "sent")))
    return [repr(task).startswith("<Task pending"), await task]


async def passed_timeout_in_step(_, ctx):
    async def work():
        try:
            async with asyncio.timeout(0):
                await asyncio.sleep(0)
        except TimeoutError:
            return "timed out"

    return await ctx.step("mail", work)


async def caught_direct_tasks(*_):
    tasks = [asyncio.Task(fail_after(0)), asyncio.create_task(fail_after(0))]
    if hasattr(asyncio, "eager_task_factory"):
        asyncio.get_running_loop().set_task_factory(asyncio.eager_task_factory)
    tasks.append(asyncio.create_task(fail_after(0)))
    errors = await asyncio.gather(*tasks, return_exceptions=True)
    return [[isinstance(task, asyncio.Task) for task in tasks], [str(error) for error in errors]]


def caught_on_own_loop(*_):
    return asyncio.run(caught_futures())


def kept_executor_in_step(_, ctx):
    ctx.step("mail", lambda: asyncio.run(kept_executor()), tries=1)
    raise Fatal("the step was stored")


async def forgotten_executor_in_async_step(_, ctx):
    async def work():
        await forgotten_executor()
        await asyncio.sleep(0.01)

    await ctx.step("mail", work, tries=1)
    raise Fatal("the step was stored")


async def caught_futures(*_):
    kept.clear()
    for start in (kept_executor, kept_gather, kept_shield):
        await start()
    return [str(error) for error in await asyncio.gather(*kept, return_exceptions=True)]


async def task_group(*_):
    async def work():
        raise Fatal("given up")

    async with asyncio.TaskGroup() as group:
        group.create_task(work())


async def swallowed_sleep(_, ctx):
    try:
        await ctx.sleep("grace", "30d")
    except BaseException:
        pass
