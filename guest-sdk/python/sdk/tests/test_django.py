import asyncio
import logging
import os
import subprocess
import sys
from datetime import datetime, timedelta
from typing import Any

from django.conf import settings
from django.db import connection, transaction
from django.test import override_settings
from django.utils import timezone

from jobq import Fatal, Worker

from .daemon import WAIT_TIMEOUT, DaemonTest
from .django_project import add, flaky, greet

# isort: split
from jobq.django.backend import JobqBackend
from jobq.django.tasks_api import exceptions, signals, task_backends

MANAGE = "import sys, tests.django_project, django.core.management as m; m.execute_from_command_line(sys.argv)"


class DjangoTasksTest(DaemonTest):
    def configure(self, **options: str) -> JobqBackend:
        backend = settings.TASKS["default"] | {"OPTIONS": {"URL": self.daemon.url, "TIMEOUT": WAIT_TIMEOUT, **options}}
        self.enterContext(override_settings(TASKS={"default": backend}))
        connection.settings_dict["NAME"] = self.daemon.directory / "jobq.db"
        self.addCleanup(connection.close)
        configured = task_backends["default"]
        assert isinstance(configured, JobqBackend)
        return configured

    def work(self, backend: JobqBackend) -> None:
        for name in ("django_tasks", "django.tasks"):
            logging.getLogger(name).setLevel(logging.CRITICAL)
        worker = Worker(backend.client)
        backend.register(worker, ["default"])
        self.run_worker(worker)

    def finished(self, result: Any) -> Any:
        self.ended(result.id)
        result.refresh()
        return result

    def test_tasks_run_and_their_results_can_be_read(self) -> None:
        seen = []

        def receive(task_result: Any, **_: object) -> None:
            seen.append(task_result.status)

        for signal in (signals.task_enqueued, signals.task_started, signals.task_finished):
            signal.connect(receive)
            self.addCleanup(signal.disconnect, receive)
        backend = self.configure()
        result = add.enqueue(1, b=2)
        self.assertEqual((add.get_result(result.id).status, self.client.get(result.id).priority), ("READY", 5))
        self.work(backend)
        self.assertEqual((self.finished(result).return_value, result.attempts), (3, 1))
        self.assertEqual(seen, ["READY", "RUNNING", "SUCCESSFUL"])
        self.assertEqual(self.finished(asyncio.run(greet.aenqueue("Ana"))).return_value, "hello Ana")

    def test_errors_are_kept_and_retried(self) -> None:
        self.work(self.configure())
        retried, failed, fatal = (self.finished(flaky.enqueue(attempt)) for attempt in (2, 3, 0))
        self.assertEqual((retried.return_value, retried.attempts), (retried.id, 2))
        self.assertEqual([error.exception_class for error in failed.errors], [KeyError, KeyError])
        self.assertIn("in flaky", failed.errors[0].traceback)
        self.assertEqual((fatal.status, [error.exception_class for error in fatal.errors]), ("FAILED", [Fatal]))

    def test_a_task_is_enqueued_in_the_current_transaction(self) -> None:
        self.configure(DATABASE="default")
        later = timezone.now().replace(microsecond=0) + timedelta(days=1)
        with transaction.atomic():
            kept = greet.using(run_after=later).enqueue("kept")
            with transaction.atomic():
                dropped = greet.enqueue("dropped")
                transaction.set_rollback(True)
        self.assertEqual(self.client.get(kept.id).scheduled_at, later)
        with self.assertRaises(exceptions.TaskResultDoesNotExist):
            dropped.refresh()

    def test_a_naive_run_after_is_in_the_projects_time_zone(self) -> None:
        self.enterContext(override_settings(USE_TZ=False, TIME_ZONE="Asia/Tokyo"))
        self.configure()
        result = greet.using(run_after=datetime(2100, 1, 2, 12)).enqueue("Ana")
        self.assertEqual(self.client.get(result.id).scheduled_at.isoformat(), "2100-01-02T03:00:00+00:00")

    def test_only_tasks_can_be_run(self) -> None:
        self.work(self.configure())
        job = self.client.enqueue("django-default", {"task": "os.getpid", "args": [], "kwargs": {}})
        self.assertIn("is not a task", self.ended(job.id).error or "")

    def test_the_command_runs_tasks_until_it_is_stopped(self) -> None:
        self.configure()
        environment = {**os.environ, "JOBQ_URL": self.daemon.url}
        command = [sys.executable, "-c", MANAGE, "jobq_worker"]
        with subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL) as worker:
            try:
                self.assertEqual(self.finished(add.enqueue(2, b=2)).return_value, 4)
            finally:
                worker.terminate()
        self.assertEqual(worker.returncode, 0)
