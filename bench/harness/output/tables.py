"""Turns figures into Markdown. Each public function renders the section of the same name."""

from statistics import median

from harness.comparison.rows import WORKLOADS
from harness.output import summary


def machine(figures: dict) -> str:
    text = "Measured on {date} with {jobq}, on {cores} cores ({cpu}), Linux {kernel} and {file_system}."
    text = text.format(**figures["machine"])
    if "throughput" in figures:
        text += f" The disk completed {figures['throughput'][0]['fsyncs_per_s']:,.0f} fsyncs per second."
    return text


def chart(figures: dict) -> str:
    measured = any(name in figures for name in WORKLOADS)
    return "![Bar charts of the three comparisons below](images/performance.svg)" if measured else ""


def single(figures: dict) -> str:
    return _comparison(figures["single"])


def bulk(figures: dict) -> str:
    return _comparison(figures["bulk"])


def http(figures: dict) -> str:
    return _comparison(figures["http"])


def versions(figures: dict) -> str:
    found = {version for name in WORKLOADS for row in figures.get(name, []) for version in row.get("versions", [])}
    return f"Versions: {', '.join(sorted(found, key=str.lower))}." if found else ""


def throughput(figures: dict) -> str:
    smallest = figures["throughput"][0]["jobs_per_s"]
    columns = {
        "Payload": lambda run: _size(run["settings"]["payload_bytes"]),
        "Jobs/s": lambda run: f"{run['jobs_per_s']:,.0f}",
        "Ratio to the first row": lambda run: f"{run['jobs_per_s'] / smallest:.2f}",
        "Bare SQLite": lambda run: f"{run['bare_sqlite_per_s']:,.0f}",
        "Ratio to bare SQLite": lambda run: f"{run['ratio_to_bare_sqlite']:.2f}",
        "Store alone": lambda run: f"{run['store_floor_per_s']:,.0f}",
        "Sandbox alone": lambda run: f"{run['sandbox_floor_per_s']:,.0f}",
        "Peak WAL": lambda run: f"{run['peak_wal_bytes'] / 2**20:.0f} MiB",
    }
    return _table(columns, figures["throughput"])


def scale(figures: dict) -> str:
    columns = {
        "Other rows": lambda run: run["what"].replace("_", " ").capitalize(),
        "Count": lambda run: f"{run['rows']:,}",
        "Jobs/s": lambda run: f"{run['jobs_per_s']:,.0f}",
        "Ratio to an empty table": lambda run: f"{run['ratio']:.2f}",
    }
    return _table(columns, figures["scale"]["beside"])


def latency(figures: dict) -> str:
    def percentiles(source):
        return lambda load: "{p50_ms:.1f} / {p99_ms:.1f} ms".format(**figures["latency"][load][source])

    columns = {
        "Daemon": lambda load: load.replace("_", " ").capitalize(),
        "From another process, p50 / p99": percentiles("other_process"),
        "In-process, p50 / p99": percentiles("same_process"),
    }
    return _table(columns, ["idle", "half_load", "full_load"])


def resources(figures: dict) -> str:
    lines = [
        ("One sequential client, in-process: enqueues", "client", "{enqueues_per_s:,.0f}/s"),
        ("One sequential client, in-process: whole jobs", "client", "{whole_jobs_per_s:,.0f}/s"),
        ("Idle daemon: wake-ups", "idle", "{wakeups_per_s:.1f}/s"),
        ("Idle daemon: CPU", "idle", "{cpu_percent:.2f} % of a core"),
        ("Idle daemon: statements on PostgreSQL", "postgres-idle", "{statements_per_s:.1f}/s"),
        ("Idle daemon: memory", "idle", "{rss_mb:.0f} MB"),
        ("Full load: peak memory", "memory", "{load_rss_mb:.0f} MB"),
    ]
    columns = {"Measurement": lambda line: line[0], "Result": lambda line: line[2].format(**figures[line[1]])}
    return _table(columns, [line for line in lines if line[1] in figures])


def postgres(figures: dict) -> str:
    def of(case, figure):
        return median(map(figure, figures["postgres"][case]))

    columns = {
        "Case": lambda case: case.replace("_", " ").capitalize(),
        "Duration": lambda case: f"{of(case, lambda pair: pair['jobs'] / pair['jobs_per_s']):.0f} s",
        "Jobs/s": lambda case: f"{of(case, lambda pair: pair['jobs_per_s']):,.0f}",
        "Bare PostgreSQL": lambda case: f"{of(case, lambda pair: pair['bare_per_s']):,.0f}",
        "Ratio": lambda case: f"{of(case, lambda pair: pair['jobs_per_s'] / pair['bare_per_s']):.2f}",
    }
    return _table(columns, figures["postgres"])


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
    return _table(columns, figures["daemons"])


def _comparison(rows: list[dict]) -> str:
    def rate(row):
        if "error" in row:
            return "failed"
        rates = [run["jobs_per_s"] for run in row["runs"]]
        return f"{median(rates):,.0f}" + (f" ({min(rates):,.0f}–{max(rates):,.0f})" if len(rates) > 1 else "")

    def cpu(row):
        if "error" in row or row["handler"] in (None, "external"):
            return ""
        return f"{median(run['daemon_cpu_ms_per_job'] for run in row['runs']):.2f} ms"

    columns = {
        "Queue": lambda row: f"**{row['name']}**" if row["handler"] else row["name"],
        "Store": lambda row: row["store"],
        "Producer": summary.producer,
        "Jobs/s": rate,
        "Daemon CPU per job": cpu,
    }
    return _table(columns, summary.ranked(rows), labels=3)


def _table(columns: dict, rows, labels=1) -> str:
    """The first `labels` columns are aligned to the left, and the others to the right."""
    alignment = ["---"] * labels + ["---:"] * (len(columns) - labels)
    lines = [columns, alignment, *([cell(row) for cell in columns.values()] for row in rows)]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def _size(size: int) -> str:
    return f"{size // 1024} KiB" if size >= 1024 else f"{size} B"
