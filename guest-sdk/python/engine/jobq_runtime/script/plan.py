"""What one evaluation of a script tells the next."""

import dataclasses
import json


@dataclasses.dataclass
class Plan:
    # The script pauses before the top-level statement that has this line. At 0, it pauses before it imports its own
    # package.
    line: int
    # Completes the sentence "Top-level code ...".
    reason: str
    # The modules that are imported at the pause, in this order. None of them is the project's.
    preloads: list[str]
    # The modules that each attempt has to import itself, along with their submodules.
    deferred: list[str]
    # The environment variables that the script changes after the pause.
    changed_variables: list[str]

    def encode(self) -> bytes:
        return json.dumps(dataclasses.asdict(self)).encode()

    @classmethod
    def decode(cls, data: bytes) -> Plan:
        return cls(**json.loads(data))


def is_within(module: str, packages: list[str]) -> bool:
    return any(f"{module}.".startswith(f"{package}.") for package in packages)
