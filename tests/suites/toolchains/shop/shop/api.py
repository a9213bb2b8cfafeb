from fastapi import FastAPI
from jobq import Client

from shop.schemas import NewOrder

app = FastAPI()


@app.post("/orders", status_code=202)
def create_order(order: NewOrder):
    Client().enqueue("place_order", order)
