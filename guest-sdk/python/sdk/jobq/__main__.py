"""`python -m jobq worker`: runs the external handlers of an application."""

import argparse
import logging
import os
import sys
import threading
import traceback
from pathlib import Path

from . import Client, JobqError, Worker
from .worker.attempt import current_attempt
from .worker.handler_files import external_types, load_handler
from .worker.project import Project
from .worker.variables import UsageError

DESCRIPTION = """Runs the handlers in jobs/ whose types have `handler = "external"` in jobq.toml, until SIGTERM or
Ctrl-C. JOBQ_URL and JOBQ_TOKEN name the daemon. The process gets the variables of the env file, and the `env` and
`secrets` of its types. Exits with 2 if it cannot start, and with 1 if a handler hangs."""


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m jobq")
    commands = parser.add_subparsers(required=True, metavar="worker")
    add = commands.add_parser("worker", help="run the external handlers", description=DESCRIPTION).add_argument
    add("types", nargs="*", metavar="TYPE", help="run only these handlers")
    add("--dir", type=Path, default="jobs", help="the directory of the handlers (default: jobs)")
    add("--config", help="the settings file (default: JOBQ_CONFIG, or jobq.toml)")
    add("--env-file", help="a file of variables (default: .env beside the settings file)")
    add("--concurrency", type=int, default=8, help="the maximum number of concurrent jobs (default: 8)")
    add("--grace", default="30s", help="how long running jobs have to finish on shutdown (default: 30s)")
    add("--dev", action="store_true", help="for `jobq dev`: log only errors, and stop when stdin is closed")
    return parser.parse_args()


def create_worker(arguments: argparse.Namespace) -> Worker:
    project = Project(arguments.config, arguments.env_file)
    types = arguments.types or external_types(project, arguments.dir)
    # Neither the env file nor one that the handlers load may replace the daemon of `jobq dev`.
    url = os.environ.get("JOBQ_URL") if arguments.dev else project.url()
    for type in types:
        project.check_paths(type)
    variables = project.variables_for(types)
    secrets = {name: variables[name] for name in project.secret_names(types)}
    os.environ.update(variables)
    if warning := project.warning():
        print(f"warning: {warning}", file=sys.stderr)

    handlers = {type: load_handler(arguments.dir, type) for type in types}
    worker = Worker(Client(url), concurrency=arguments.concurrency, grace=arguments.grace, secrets=secrets)
    for type, handle in handlers.items():
        try:
            worker.job(type)(handle)
        except Exception as error:
            # Evaluating the annotation of the payload can raise anything.
            raise UsageError(f"the handler of `{type}` is invalid: {error}") from None
    return worker


def log_only_errors() -> None:
    """`jobq dev` prints each attempt and its log itself."""
    handler = logging.StreamHandler()
    handler.setLevel(logging.ERROR)
    handler.addFilter(lambda _: current_attempt.get() is None)
    logging.basicConfig(level=logging.INFO, handlers=[handler])
    logging.getLogger("jobq").setLevel(logging.ERROR)


def take_stdin() -> int:
    """Returns the pipe from `jobq dev`, and replaces it, so that a subprocess doesn't wait for its input."""
    pipe = os.dup(sys.stdin.fileno())
    with open(os.devnull) as nothing:
        os.dup2(nothing.fileno(), sys.stdin.fileno())
    return pipe


def stop_when_closed(pipe: int, worker: Worker) -> None:
    while os.read(pipe, 1024):
        pass
    worker.stop()


def run(arguments: argparse.Namespace) -> int:
    """Returns the exit status."""
    pipe = take_stdin() if arguments.dev else None
    try:
        worker = create_worker(arguments)
        if pipe is not None:
            log_only_errors()
            threading.Thread(target=stop_when_closed, args=[pipe, worker], daemon=True).start()
        worker.run()
    except (UsageError, JobqError, ValueError) as error:
        print(f"error: {error}", file=sys.stderr)
        if isinstance(error, UsageError) and error.__cause__ is not None:
            traceback.print_exception(error.__cause__)
        return 2
    return 0


def main() -> None:
    arguments = parse_arguments()
    status = run(arguments)
    if arguments.dev:
        # Python would wait for the handlers' threads, and no supervisor would kill the process.
        os._exit(status)
    sys.exit(status)


# `multiprocessing` imports this module in its children.
if __name__ == "__main__":
    main()
