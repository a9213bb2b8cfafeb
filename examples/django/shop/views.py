import json

from django.db import connection, transaction
from django.http import JsonResponse
from django.shortcuts import get_object_or_404
from django.views.decorators.http import require_POST

from jobs import invoice

from .models import Order
from .queue import REPORT, Report, client


@require_POST
@transaction.atomic
def create(request):
    """The order and its job are committed together, or not at all."""
    fields = json.loads(request.body)
    job = client.enqueue(invoice, invoice.Invoice(**fields), connection=connection)
    order = Order.objects.create(**fields, invoice_job=job.id)
    return JsonResponse({"id": order.id}, status=201)


def show(request, id):
    order = get_object_or_404(Order, id=id)
    return JsonResponse({"customer": order.customer, "invoice": client.get(order.invoice_job).result})


def report(request):
    job = client.enqueue(REPORT, Report(customers=3))
    return JsonResponse(client.wait(job.id, timeout="1m").result)
