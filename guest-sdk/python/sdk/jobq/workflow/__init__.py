"""Steps and waits, for the sandbox, workers and tests.

1. A replay retraces its history, or fails before it runs a new step. The host enforces this.
2. A step is retried by itself. The handler sees its failure only once that is final.
3. The handler gets what was stored, also the first time.
4. Steps and waits race only with each other.
5. A job ends when its handler does.

Start with `workflow.py`. The package reaches its surroundings only through `host.py`, and through `Fatal`.
"""
