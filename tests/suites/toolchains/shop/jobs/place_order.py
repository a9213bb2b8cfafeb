from jobq import Context

from shop.db import Session
from shop.models import Order
from shop.schemas import NewOrder


def handle(new: NewOrder, ctx: Context):
    order = Order(customer=new.customer, cents=new.cents)
    with Session.begin() as session:
        session.add(order)
    ctx.enqueue("invoice", {"id": order.id})
    return order.id
