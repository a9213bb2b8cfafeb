from pydantic import BaseModel, Field


class NewOrder(BaseModel):
    customer: str
    cents: int = Field(gt=0)


class OrderId(BaseModel):
    id: int
