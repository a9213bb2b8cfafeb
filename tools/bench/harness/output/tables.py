"""Turns figures into Markdown. Each public function renders the section of the same name."""

from operator import truediv
from statistics import median
from typing import NamedTuple

from harness.comparison.rows import WORKLOADS
from harness.output import summary


class _Pair(NamedTuple):
    workload: str
    row: dict
    peer: dict


def machine(figures: dict) -> str:
    text = "Measured on {date} with {jobq}, on {cores} cores ({cpu}), Linux {kernel} and {file_system}."
    text = text.format(**figures["machine"])
    if "throughput" in figures:
        fsyncs = [run["fsyncs_per_s"] for runs in figures["throughput"].values() for run in runs]
        text += f" The disk completed {summary.spread(fsyncs)} fsyncs per second."
    return text


def chart(figures: dict) -> str:
    measured = any(name in figures for name in WORKLOADS)
    return "![Bar charts of the rates of all queues](../images/performance.svg)" if measured else ""


def components(figures: dict) -> str:
    columns = {
        "Job": lambda job: job["name"],
        "Fresh": _cpu("fresh"),
        "Reused": _cpu("reused"),
        "BullMQ": _cpu("bullmq"),
        "apalis": _cpu("apalis"),
        "Fresh ÷ reused": _cpu_ratio("fresh", "reused", 1),
        "Reused ÷ BullMQ": _cpu_ratio("reused", "bullmq", 2),
        "Reused ÷ apalis": _cpu_ratio("reused", "apalis", 2),
    }
    return _table(columns, figures["components"])


def libraries(figures: dict) -> str:
    columns = {
        "Job": lambda job: job["name"],
        "Fresh": _cpu("fresh"),
        "Reused": _cpu("reused"),
        "jobq's worker": _cpu("worker"),
        "BullMQ or Celery": _cpu("peer"),
        "Fresh ÷ reused": _cpu_ratio("fresh", "reused", 1),
        "Reused ÷ BullMQ or Celery": _cpu_ratio("reused", "peer", 2),
    }
    return _table(columns, figures["libraries"])


def ratios(figures: dict) -> str:
    pairs = []
    for name, workload in WORKLOADS.items():
        rows = {row["label"]: row for row in figures.get(name, [])}
        for row, peer in workload.ratios:
            if row.label in rows and peer.label in rows:
                pairs.append(_Pair(workload.title, rows[row.label], rows[peer.label]))

    columns = {
        "Workload": lambda pair: pair.workload,
        "jobq": lambda pair: f"{pair.row['name'].removeprefix('jobq, ')} ({pair.row['store']})",
        "jobq's producer": lambda pair: pair.row["producer"],
        "Other queue": lambda pair: pair.peer["name"],
        "jobq's rate ÷ the other's": lambda pair: summary.spread(summary.ratios(pair.row, pair.peer), 2),
    }
    return _table(columns, pairs, labels=4)


def versions(figures: dict) -> str:
    found = {version for name in WORKLOADS for row in figures.get(name, []) for version in row.get("versions", [])}
    return f"Versions: {', '.join(sorted(found, key=str.lower))}." if found else ""


def throughput(figures: dict) -> str:
    reports = figures["throughput"]

    def spread(figure, decimals=0):
        return lambda size: summary.spread([run[figure] for run in reports[size]], decimals)

    columns = {
        "Payload": _size,
        "Jobs/s": spread("jobs_per_s"),
        "Ratio to bare SQLite": spread("ratio_to_bare_sqlite", 2),
    }
    return _table(columns, reports)


def postgres_idle(figures: dict) -> str:
    return "An idle daemon sends {statements_per_s:.1f} statements per second.".format(**figures["postgres-idle"])


def postgres(figures: dict) -> str:
    rates = figures["postgres"]["jobs_per_s"]
    labels = {
        "bare": "Bare PostgreSQL",
        "jobq": "jobq, in-process",
        "long_transaction": "jobq, in-process, beside a long transaction",
    }

    def ratio(baseline):
        return lambda case: "" if case in ("bare", baseline) else _ratio(rates[case], rates[baseline])

    columns = {
        "Case": labels.get,
        "Jobs/s": lambda case: summary.spread(rates[case]),
        "Ratio to bare PostgreSQL": ratio("bare"),
        "Ratio to jobq alone": ratio("jobq"),
    }
    return _table(columns, labels)


def daemons(figures: dict) -> str:
    columns = {
        "Daemons": lambda run: str(run["daemons"]),
        "Jobs/s": lambda run: f"{run['jobs_per_s']:,.0f}",
        "Share of the ideal": lambda run: f"{run['jobs_per_s'] / run['ideal_per_s']:.2f}",
        "Daemons' cores": lambda run: f"{run['daemon_cores']:.2f}",
        "Server's cores": lambda run: f"{run['server_cores']:.2f}",
        "Connections": lambda run: str(run["connections"]),
    }
    failed = [f"\n\nThe run with {run['daemons']} daemons failed." for run in figures["daemons"] if "errors" in run]
    return _table(columns, [run for run in figures["daemons"] if "errors" not in run]) + "".join(failed)


def _cpu(mode: str):
    """Returns a column of CPU times. It is empty for a job that doesn't run in this mode."""
    return lambda job: f"{median(job['cpu_ms'][mode]):.2f}" if mode in job["cpu_ms"] else ""


def _cpu_ratio(mode: str, baseline: str, decimals: int):
    def cell(job):
        # A very short run can use less than one clock tick.
        if baseline not in job["cpu_ms"] or 0 in job["cpu_ms"][baseline]:
            return ""
        return summary.spread(list(map(truediv, job["cpu_ms"][mode], job["cpu_ms"][baseline])), decimals)

    return cell


def _ratio(rates: list[float], baselines: list[float]) -> str:
    """Both lists have one rate per round."""
    return summary.spread(list(map(truediv, rates, baselines)), 2)


def _table(columns: dict, rows, labels=1) -> str:
    """The first `labels` columns are aligned to the left, and the others to the right."""
    alignment = ["---"] * labels + ["---:"] * (len(columns) - labels)
    lines = [columns, alignment, *([cell(row) for cell in columns.values()] for row in rows)]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def _size(size: str) -> str:
    return f"{int(size) // 1024} KiB" if int(size) >= 1024 else f"{size} B"
