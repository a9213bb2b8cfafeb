from dataclasses import dataclass

from jobq import Client, JobType

client = Client()


@dataclass
class Report:
    customers: int


# The views don't import this type's handler, because that would import pandas.
REPORT = JobType("report", Report)
