"""How tables and charts present a row of a comparison."""

from statistics import median


def rate(row: dict) -> float:
    return 0 if "error" in row else median(run["jobs_per_s"] for run in row["runs"])


def ranked(rows: list[dict]) -> list[dict]:
    return sorted(rows, key=rate, reverse=True)


def producer(row: dict) -> str:
    calls = "sequential" if row["callers"] == 1 else "concurrent"
    return f"{row['language']}, {calls}" + (", `connection`" if row["direct"] else "")
