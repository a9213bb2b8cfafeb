import io

from reportlab.lib.pagesizes import A4
from reportlab.lib.styles import getSampleStyleSheet
from reportlab.platypus import Paragraph, SimpleDocTemplate, Table

from shop.db import Session
from shop.models import Order
from shop.schemas import OrderId
from shop.settings import settings


def handle(payload: OrderId):
    with Session.begin() as session:
        order = session.get_one(Order, payload.id)
        title = Paragraph(f"{settings.shop_name}: invoice {order.id}", getSampleStyleSheet()["Title"])
        pdf = io.BytesIO()
        SimpleDocTemplate(pdf, pagesize=A4).build([title, Table([[order.customer, order.cents]])])
        order.invoice = pdf.getvalue()
    return order.invoice[:5].decode()
