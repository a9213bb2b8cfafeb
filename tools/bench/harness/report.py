"""Runs the benchmarks, saves their figures, and generates the tables and the chart of docs/design/performance.md."""

import argparse
import json
import signal
import sys
import time
from functools import partial
from pathlib import Path

from harness import builtin, machine
from harness.comparison import libraries, measure, rows
from harness.install import JOBQ, REPO
from harness.output import chart, document
from harness.plan import Plan
from harness.postgres import daemons, throughput
from harness.processes import log
from harness.services.daemon import isolate_environment

PARTS = {
    "components": libraries.measure_components,
    "libraries": libraries.measure_scripts,
    **{name: partial(measure.measure, workload) for name, workload in rows.WORKLOADS.items()},
    "throughput": builtin.throughput,
    "postgres": throughput.measure,
    "daemons": daemons.scaling,
    "postgres-idle": daemons.idle,
}

FIGURES, DOCUMENT, CHART = "tools/bench/figures.json", "docs/design/performance.md", "docs/images/performance.svg"


def main() -> int:
    arguments = parse_arguments()
    plan = Plan(arguments.dir.resolve(), arguments.smoke, arguments.only)
    isolate_environment()
    # Unwinding stops the servers and deletes their files.
    for number in (signal.SIGHUP, signal.SIGTERM):
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, lambda number, _: sys.exit(128 + number))

    saved = arguments.out / FIGURES
    keep = (arguments.parts or arguments.render) and saved.exists()
    figures = json.loads(saved.read_text()) if keep else {}
    failed = []
    try:
        for name in [] if arguments.render else arguments.parts or PARTS:
            figures["machine"] = machine.describe(plan.disk)
            if not run_part(name, plan, figures):
                failed.append(name)
            write(saved, json.dumps(figures, indent=1) + "\n")
    finally:
        write(arguments.out / CHART, chart.draw(figures))
        write(arguments.out / DOCUMENT, document.fill((REPO / DOCUMENT).read_text(), figures))
        log(f"wrote {arguments.out / DOCUMENT}")
    if failed:
        log(f"error: some parts failed; to repeat them, run: tools/bench/run report {' '.join(failed)}")
    return 1 if failed else 0


def run_part(name: str, plan: Plan, figures: dict) -> bool:
    """Stores the part's result in `figures`, and returns whether it is complete."""
    log(f"== {name}")
    started = time.monotonic()
    try:
        figures[name] = PARTS[name](plan)
    except Exception as error:
        log(f"== {name} FAILED: {error}")
        return False
    log(f"== {name} took {time.monotonic() - started:.0f} s")
    return not (isinstance(figures[name], list) and any(row.get("errors") for row in figures[name]))


def write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tools/bench/run report", description=__doc__)
    add = parser.add_argument
    add("parts", nargs="*", metavar="PART", help=f"repeat only these, and keep the other figures: {', '.join(PARTS)}")
    add("--dir", type=Path, default=Path("/var/tmp"), help="a directory on the disk to measure (default: /var/tmp)")
    add("--out", type=Path, default=REPO, help="write the results below this directory instead of the checkout")
    add("--only", default="", metavar="REGEX", help="compare only the queues whose name matches; needs --out")
    add("--smoke", action="store_true", help="run only a few jobs, to install and test everything; needs --out")
    add("--render", action="store_true", help="measure nothing, and regenerate the document from the saved figures")
    arguments = parser.parse_args()
    if unknown := set(arguments.parts) - set(PARTS):
        parser.error(f"unknown part: {', '.join(sorted(unknown))}")
    if (arguments.smoke or arguments.only) and arguments.out == REPO:
        parser.error("--smoke and --only need --out, so that they don't replace the published figures")
    if not arguments.render and not JOBQ.is_file():
        parser.error(f"{JOBQ} doesn't exist; correct or unset $JOBQ")
    if not arguments.smoke and machine.file_system(arguments.dir) in ("tmpfs", "ramfs"):
        parser.error(f"{arguments.dir} is in memory, where nothing is durable; choose a disk with --dir")
    return arguments


if __name__ == "__main__":
    sys.exit(main())
