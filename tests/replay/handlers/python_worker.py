from jobq_client import Client, SignalTimeout, Worker
from workflow import Run

worker = Worker(Client(), concurrency=8)


@worker.job("python-worker")
async def run(job):
    return await Run(job.payload, job, job.id, SignalTimeout).to_end()


worker.run()
