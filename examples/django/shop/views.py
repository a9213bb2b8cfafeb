import json

from django.db import connection, transaction
from django.http import JsonResponse
from django.shortcuts import get_object_or_404
from django.views.decorators.http import require_POST

from .jobs import INVOICE, Invoice, client
from .models import Order


@require_POST
@transaction.atomic
def create(request):
    """The order and its job are committed together, or not at all."""
    order = Order.objects.create(**json.loads(request.body))
    client.enqueue(INVOICE, Invoice(order.id), connection=connection)
    return JsonResponse({"id": order.id}, status=201)


def show(request, id):
    order = get_object_or_404(Order, id=id)
    return JsonResponse({"customer": order.customer, "invoice": order.invoice})
