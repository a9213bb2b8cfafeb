"""Ordinary programs in this directory, built with stock toolchains."""

import oracles
import toolchains
from case import Case, Job
from checks import all_of, fails, logs, prints

DOWNLOAD = {"Bucket": "reports", "Key": "2026/march.csv"}

BUILT = [
    Case(
        "go",
        toolchains.go,
        'args = ["-times", "{payload.times}", "--", "{payload.word}", "{{literal}}"]',
        [
            Job(
                "parses flags and uses /tmp",
                {"times": 3, "word": "-two words", "text": "ab"},
                prints('go ["-two words" "{literal}"]: ababab, 0 leftovers'),
                'stdin = "{payload.text}"',
            ),
            Job(
                "stdin is the payload, and /tmp is empty again",
                {"times": 1, "word": ""},
                prints('go ["" "{literal}"]: {"times": 1, "word": ""}, 0 leftovers'),
            ),
        ],
    ),
    Case(
        "go-aws",
        toolchains.go_aws,
        """
        args = ["s3", "GetObject"]
        env = { AWS_REGION = "eu-west-1", AWS_ACCESS_KEY_ID = "example", AWS_SECRET_ACCESS_KEY = "sesame" }
        """,
        [
            Job(
                "presigns a URL",
                DOWNLOAD,
                prints(lambda url: oracles.is_presigned(url, "https://reports.s3.eu-west-1.amazonaws.com/2026/march.csv", "sesame")),
            ),
            Job("needs more than 20,000 table elements", DOWNLOAD, fails("max_table_elements", fatal=False), "max_table_elements = 20000"),
        ],
    ),
    Case(
        "assemblyscript",
        toolchains.assemblyscript,
        'args = ["{payload.numbers.0}", "{payload.numbers.1}"]',
        [Job("adds its arguments", {"numbers": [19, 23]}, prints("assemblyscript: 42"))],
    ),
    Case(
        "kotlin",
        toolchains.kotlin,
        'memory = "16MiB"',
        [Job("collects garbage, throws and catches", {}, prints(str(sum(sum(range(size)) for size in range(1, 4001, 2)))))],
    ),
    Case(
        "http",
        toolchains.http,
        'env = { GREETING = "Hola" }',
        [
            Job("200 completes, with config and logging", {"name": "Ana"}, all_of(prints("Hola, Ana"), logs("warn", "greeting Ana"))),
            Job(
                "429 honours Retry-After",
                {"name": "Ana", "status": 429, "headers": {"retry-after": "1800"}},
                fails("429", fatal=False, retry_after=1800),
            ),
            Job("503 is retried", {"name": "Ana", "status": 503}, fails("503", "Hola, Ana", fatal=False)),
            Job("404 is fatal", {"name": "Ana", "status": 404}, fails("404", "Hola, Ana", fatal=True)),
        ],
    ),
]
