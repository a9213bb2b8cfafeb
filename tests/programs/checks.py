"""Assertions on a job's outcome. Each function returns a check for `Job`."""

import json

from cases import delay, expect


def result(job: dict) -> str:
    expect(job["status"] == "completed", job)
    return job["result"] or ""


def prints(expected):
    """The result equals this text, ignoring surrounding whitespace, or satisfies this predicate."""

    def check(_daemon, job):
        text = result(job).strip()
        expect(expected(text) if callable(expected) else text == expected, f"unexpected result:\n{text[-2000:]}")

    return check


def writes(name: str, is_right):
    """The job completes, and the content of this file in `work` satisfies the predicate."""

    def check(daemon, job):
        result(job)
        content = (daemon.dir / "work" / name).read_bytes()
        expect(is_right(content), f"{name} has {len(content)} bytes: {content[:200]!r}")

    return check


def prints_to(name: str, is_right):
    """Like `writes`, for the file that `stdout` names. The result describes that file."""

    def check(daemon, job):
        writes(name, is_right)(daemon, job)
        size = (daemon.dir / "work" / name).stat().st_size
        expect(json.loads(result(job)) == {"path": f"/files/{name}", "bytes": size}, job)

    return check


def logs(level: str, text: str):
    def check(daemon, job):
        lines = daemon.logs(job["id"])
        expect(any(line.get("level") == level and text in line["message"] for line in lines), lines)

    return check


def fails(*texts: str, fatal: bool, retry_after: float | None = None):
    """The attempt fails with an error that contains the texts."""

    def check(_daemon, job):
        expect(job["status"] == ("dead" if fatal else "failed"), job)
        expect(all(text in job["error"] for text in texts), f"expected {texts} in:\n{job['error']}")
        expect(retry_after is None or retry_after - 1 < delay(job) < retry_after + 60, job)

    return check


def exits(status: int, *texts: str, fatal: bool):
    return fails(f"the program exited with status {status}", *texts, fatal=fatal)


def leaves_only(*names: str):
    """`work` contains these files and no others."""

    def check(daemon, _job):
        found = sorted(file.name for file in (daemon.dir / "work").iterdir())
        expect(found == sorted(names), found)

    return check


def all_of(*checks):
    def check(daemon, job):
        for each in checks:
            each(daemon, job)

    return check
