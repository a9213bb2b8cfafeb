from jinja2 import Environment, FileSystemLoader

from shop.db import Session
from shop.models import Order
from shop.schemas import OrderId
from shop.settings import settings

templates = Environment(loader=FileSystemLoader("templates"), autoescape=True)


def handle(payload: OrderId):
    with Session() as session:
        order = session.get_one(Order, payload.id)
    return templates.get_template("receipt.html").render(order=order, shop=settings.shop_name)
