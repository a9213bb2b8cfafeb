from argparse import ArgumentParser
from typing import Any

from django.core.management.base import BaseCommand, CommandError

from jobq import JobqError, Worker
from jobq.django.backend import JobqBackend
from jobq.django.tasks_api import task_backends


class Command(BaseCommand):
    help = "Runs tasks from jobq until SIGTERM or Ctrl-C."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--backend", default="default", help="the alias in TASKS (default: default)")
        parser.add_argument("--queue", action="append", help="a queue to serve; can be repeated (default: all QUEUES)")
        parser.add_argument("--concurrency", type=int, default=8, help="the number of concurrent tasks (default: 8)")
        parser.add_argument("--grace", default="30s", help="how long tasks get to finish on shutdown (default: 30s)")
        parser.add_argument("--cancel-grace", default="10s", help="exit if a task overruns by this long (default: 10s)")

    def handle(self, *args: Any, **options: Any) -> None:
        backend = task_backends[options["backend"]]
        if not isinstance(backend, JobqBackend):
            raise CommandError(f"TASKS[{options['backend']!r}] must use jobq.django.backend.JobqBackend")
        queues = set(options["queue"] or backend.queues)
        if not queues or (backend.queues and not queues <= backend.queues):
            raise CommandError(f"name the queues with --queue; QUEUES in the settings is {sorted(backend.queues)}")
        try:
            worker = Worker(
                backend.client, **{name: options[name] for name in ("concurrency", "grace", "cancel_grace")}
            )
            backend.register(worker, sorted(queues))
            self.stdout.write(f"{worker.name} runs the tasks of: {', '.join(sorted(queues))}")
            worker.run()
        except (JobqError, ValueError) as error:
            raise CommandError(str(error)) from error
