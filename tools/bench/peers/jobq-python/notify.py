"""The sandboxed handler of the HTTP workload, which does what `handle` in common/driver.py does."""

import json
from urllib.request import urlopen


def handle(payload: dict, ctx) -> None:
    with urlopen(payload["notify"], json.dumps({"n": payload["n"]}).encode()) as response:
        response.read()
