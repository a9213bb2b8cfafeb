from dataclasses import dataclass

from jobq_client import Client, JobType


@dataclass
class Invoice:
    order: int


INVOICE = JobType("invoice", Invoice)

client = Client()
