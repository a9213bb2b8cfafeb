import base64
import io

from openpyxl import Workbook
from sqlalchemy import select

from shop.db import Session
from shop.models import Order


def handle(payload):
    workbook = Workbook()
    with Session() as session:
        for order in session.scalars(select(Order).order_by(Order.id)):
            workbook.active.append([order.id, order.customer, order.cents])
    file = io.BytesIO()
    workbook.save(file)
    return base64.b64encode(file.getvalue()).decode()
