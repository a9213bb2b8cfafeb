"""How tables and charts summarise repeated measurements."""

from statistics import median


def rates(row: dict) -> list[float]:
    return [run["jobs_per_s"] for run in row["runs"]]


def ranked(rows: list[dict]) -> list[dict]:
    return sorted(rows, key=lambda row: median(rates(row) or [0]), reverse=True)


def ratios(row: dict, baseline: dict) -> list[float]:
    """Divides the rates within each round, which cancels out most of the machine's drift."""
    divisors = {run["round"]: run["jobs_per_s"] for run in baseline["runs"]}
    return [run["jobs_per_s"] / divisors[run["round"]] for run in row["runs"] if run["round"] in divisors]


def spread(values: list[float], decimals=0) -> str:
    """Formats the median, followed by the range if there are several values."""
    if not values:
        return "failed"
    middle, low, high = (f"{pick(values):,.{decimals}f}" for pick in (median, min, max))
    return f"{middle} ({low}–{high})" if len(values) > 1 else middle
