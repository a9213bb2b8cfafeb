from django.core.management.base import BaseCommand
from jobq_client import RunningJob, Worker

from shop.jobs import INVOICE, Invoice, client
from shop.models import Order

worker = Worker(client, concurrency=4)


@worker.job(INVOICE)
def invoice(job: RunningJob[Invoice]):
    order = Order.objects.get(id=job.payload.order)
    order.invoice = f"{order.customer} owes {order.cents / 100:.2f}"
    order.save()


class Command(BaseCommand):
    help = "Runs the jobs of this application until it is stopped."

    def handle(self, **options):
        worker.run()
