"""The settings of the cluster drill's three daemons, which disagree with each other and change during the run."""

import pathlib

from workload import JOB_TYPES

# The daemons that have a section for each job type. The third daemon has none, but still ends the others' attempts.
SERVING = 2

AT_MOST_ONCE = """
max_attempts = 1
dead_on = ["lost"]
"""


def serving(lease: int, timeout: int, max_attempts: int) -> str:
    return f"""
[worker]
concurrency = 8
lease = "{lease}s"
{JOB_TYPES}
[jobs.once]
plugin = "steps.wasm"
dirs = [{{ host = "effects", guest = "/effects", write = true }}]
timeout = "{timeout}m"
{AT_MOST_ONCE}
[jobs.remote]
handler = "external"
timeout = "{timeout}m"
max_attempts = {max_attempts}
[jobs.remote_once]
handler = "external"
timeout = "{timeout}m"
{AT_MOST_ONCE}
# Nothing runs these, because a retry would change the time that identifies their occurrence.
[jobs.tick]
handler = "external"
[schedules.tick]
type = "tick"
every = "1s"
missed = "all"
"""


# Applied to the others' jobs, these settings would time them out, repeat them too often or give up on them too soon.
BYSTANDER = """
[worker]
lease = "2s"
[defaults]
timeout = "1s"
max_attempts = 2
backoff = { base = "0s", max = "0s" }
"""


class Settings:
    """The settings file of one daemon."""

    def __init__(self, home: pathlib.Path, number: int):
        self.path = home / f"jobq-{number}.toml"
        self.number = number
        self.version = 0
        self.path.write_text(self.text())

    def marker(self) -> str:
        """Returns the name of a job type that only this version of the file has."""
        return f"version_{self.number}_{self.version}"

    def text(self) -> str:
        change = self.version % 2
        first = serving(lease=2 + change, timeout=5 + change, max_attempts=1000 - change)
        # This lease is more than ten times as long as the bystander's.
        second = serving(lease=22 - change, timeout=10 - change, max_attempts=500 + change)
        return f"""{[first, second, BYSTANDER][self.number]}
[retention]
completed = "1m"
cancelled = "1m"
[jobs.{self.marker()}]
handler = "external"
"""

    def change(self, in_place: bool) -> None:
        """Saves the next version, either as an editor does or by renaming a new file."""
        self.version += 1
        if in_place:
            self.path.write_text(self.text())
        else:
            draft = self.path.with_suffix(".new")
            draft.write_text(self.text())
            draft.replace(self.path)
