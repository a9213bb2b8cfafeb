"""Applications create their client in a module that handlers import too."""

import jobq

client = jobq.Client(timeout=5)
async_client = jobq.AsyncClient()
REPORT = jobq.JobType("report", dict)


def handle(payload):
    """Returns those of the package's exports that are missing here."""
    return [name for name in payload["exports"] if not hasattr(jobq, name)]
