import httpx

from shop.schemas import OrderId
from shop.settings import settings


def handle(payload: OrderId):
    response = httpx.post(f"{settings.partner_url}/post", json={"order": payload.id})
    return response.raise_for_status().json()["json"]
