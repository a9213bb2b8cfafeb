"""Turns figures into Markdown. Each public function renders the section of the same name."""

from operator import truediv
from statistics import median

from harness.comparison.rows import WORKLOADS
from harness.output import summary


def machine(figures: dict) -> str:
    text = "Measured on {date} with {jobq}, on {cores} cores ({cpu}), Linux {kernel} and {file_system}."
    text = text.format(**figures["machine"])
    if "throughput" in figures:
        fsyncs = [run["fsyncs_per_s"] for runs in figures["throughput"].values() for run in runs]
        text += f" The disk completed {summary.spread(fsyncs)} fsyncs per second."
    return text


def chart(figures: dict) -> str:
    measured = any(name in figures for name in WORKLOADS)
    return "![Bar charts of the comparisons below](../images/performance.svg)" if measured else ""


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


def reused(figures: dict) -> str:
    return _comparison(figures, "reused")


def enqueue(figures: dict) -> str:
    return _comparison(figures, "enqueue")


def single(figures: dict) -> str:
    return _comparison(figures, "single")


def bulk(figures: dict) -> str:
    return _comparison(figures, "bulk")


def http(figures: dict) -> str:
    return _comparison(figures, "http")


def versions(figures: dict) -> str:
    found = {version for name in WORKLOADS for row in figures.get(name, []) for version in row.get("versions", [])}
    return f"Versions: {', '.join(sorted(found, key=str.lower))}." if found else ""


def throughput(figures: dict) -> str:
    reports = figures["throughput"]
    smallest = min(reports, key=int)

    def each(size, figure):
        return [run[figure] for run in reports[size]]

    def relative(size):
        return "" if size == smallest else _ratio(each(size, "jobs_per_s"), each(smallest, "jobs_per_s"))

    def rate(figure):
        return lambda size: f"{median(each(size, figure)):,.0f}"

    columns = {
        "Payload": _size,
        "Jobs": lambda size: f"{reports[size][0]['settings']['jobs']:,}",
        "Jobs/s, in-process": rate("jobs_per_s"),
        f"Ratio to {_size(smallest)}": relative,
        "Bare SQLite": rate("bare_sqlite_per_s"),
        "Ratio to bare SQLite": lambda size: summary.spread(each(size, "ratio_to_bare_sqlite"), 2),
        "Store alone": rate("store_floor_per_s"),
        "Sandbox alone": rate("sandbox_floor_per_s"),
        "Peak WAL": lambda size: f"{max(each(size, 'peak_wal_bytes')) / 2**20:.0f} MiB",
    }
    return _table(columns, reports)


def postgres_idle(figures: dict) -> str:
    return "An idle daemon sends {statements_per_s:.1f} statements per second.".format(**figures["postgres-idle"])


def postgres(figures: dict) -> str:
    jobs, rates = figures["postgres"]["jobs"], figures["postgres"]["jobs_per_s"]
    labels = {
        "bare": "Bare PostgreSQL",
        "jobq": "jobq, in-process",
        "long_transaction": "jobq, in-process, beside a long transaction",
    }

    def ratio(baseline):
        return lambda case: "" if case in ("bare", baseline) else _ratio(rates[case], rates[baseline])

    columns = {
        "Case": labels.get,
        f"Time for {jobs:,} jobs": lambda case: f"{jobs / median(rates[case]):.0f} s",
        "Jobs/s": lambda case: summary.spread(rates[case]),
        "Ratio to bare PostgreSQL": ratio("bare"),
        "Ratio to jobq alone": ratio("jobq"),
    }
    return _table(columns, labels)


def daemons(figures: dict) -> str:
    def waiting(run):
        states = run["mean_connections_by_state"].items()
        return sum(mean for state, mean in states if state.startswith(("Lock:", "LWLock:")))

    columns = {
        "Daemons": lambda run: str(run["daemons"]),
        "Jobs/s": lambda run: f"{run['jobs_per_s']:,.0f}",
        "Share of the ideal": lambda run: f"{run['jobs_per_s'] / run['ideal_per_s']:.2f}",
        "Daemons' cores": lambda run: f"{run['daemon_cores']:.2f}",
        "Server's cores": lambda run: f"{run['server_cores']:.2f}",
        "Statements per job": lambda run: f"{run['statements_per_job']:.2f}",
        "Connections": lambda run: str(run["connections"]),
        "Mean waiting for a lock": lambda run: f"{waiting(run):.2f}",
    }
    failed = [f"\n\nThe run with {run['daemons']} daemons failed." for run in figures["daemons"] if "errors" in run]
    return _table(columns, [run for run in figures["daemons"] if "errors" not in run]) + "".join(failed)


def _comparison(figures: dict, workload: str) -> str:
    def rate(row):
        failures = f"; {len(row['errors'])} failed" if row["errors"] and row["runs"] else ""
        return summary.spread(summary.rates(row)) + failures

    def cpu(row):
        # The daemon's share would understate the cost of a job that an external worker runs.
        has_worker = row["handler"] == "external" and not WORKLOADS[workload].enqueues_only
        if not row["runs"] or not row["handler"] or has_worker:
            return ""
        return f"{median(run['daemon_cpu_ms_per_job'] for run in row['runs']):.2f} ms"

    columns = {
        "Queue": lambda row: f"**{row['name']}**" if row["handler"] else row["name"],
        "Store": lambda row: row["store"],
        "Producer process": lambda row: row["producer"],
        "Jobs/s": rate,
        "Daemon CPU per job": cpu,
    }
    table = _table(columns, summary.ranked(figures[workload]), labels=3)
    rows = {row["label"]: row for row in figures[workload]}
    pairs = [(rows.get(row.label), rows.get(baseline.label)) for row, baseline in WORKLOADS[workload].ratios]
    pairs = list(filter(all, pairs))
    return f"{table}\n\n{_head_to_head(pairs)}" if pairs else table


def _head_to_head(pairs: list[tuple[dict, dict]]) -> str:
    columns = {
        "Queue": lambda pair: "{name} ({producer})".format(**pair[0]),
        "Compared with": lambda pair: "{name} ({producer})".format(**pair[1]),
        "Rounds": lambda pair: str(len(summary.ratios(*pair))),
        "Ratio within a round": lambda pair: summary.spread(summary.ratios(*pair), 2),
    }
    return _table(columns, pairs, labels=2)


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
