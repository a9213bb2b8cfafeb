import jobq_client
from workflow import Run, Sdk

worker = jobq_client.Worker(jobq_client.Client(), concurrency=8)


@worker.job("python-worker")
async def run(job):
    sdk = Sdk(
        SignalTimeout=jobq_client.SignalTimeout,
        StepFailed=jobq_client.StepFailed,
        fatal=jobq_client.Fatal,
        retry_after=lambda message, seconds: jobq_client.Retry(message, after=seconds),
        snooze=jobq_client.Snooze,
        step_once=job.step_once,
        log=job.log,
    )
    return await Run(job.payload, job, sdk).to_end()


worker.run()
