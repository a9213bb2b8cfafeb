"""pydantic, including as the handler's payload and result."""

import enum
from datetime import date, datetime, timedelta
from decimal import Decimal
from typing import Annotated, Literal
from uuid import UUID

from pydantic import AnyUrl, BaseModel, Field, HttpUrl, ValidationError, computed_field, field_validator


class Job(BaseModel):
    check: str
    servers: dict[str, str]
    run_id: str = Field(alias="run", pattern=r"^\w+$")


class Size(enum.Enum):
    SMALL = "s"
    LARGE = "l"


class Card(BaseModel):
    method: Literal["card"]
    expires: date


class Transfer(BaseModel):
    method: Literal["transfer"]
    iban: Annotated[str, Field(pattern=r"^[A-Z]{2}\d{2}\w+$")]


class Order(BaseModel):
    id: UUID
    count: int = Field(gt=0)
    price: Decimal = Field(decimal_places=2)
    size: Size
    placed_at: datetime = Field(alias="placedAt")
    hold: timedelta
    link: HttpUrl
    tags: list[str] = []
    payment: Card | Transfer = Field(discriminator="method")

    @field_validator("tags")
    @classmethod
    def lower_case(cls, tags: list[str]) -> list[str]:
        return [tag.lower() for tag in tags]

    @computed_field
    def total(self) -> Decimal:
        return self.count * self.price


ORDER = """{
    "id": "0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10", "count": "9007199254740993", "price": "19.90", "size": "l",
    "placedAt": 4102444800, "hold": "P1DT2H", "link": "https://bücher.example/ä?q=1", "tags": ["GRÜSSE"],
    "payment": {"method": "card", "expires": "2031-02-28"}
}"""


def handle(job: Job, ctx):
    return globals()[job.check](job)


def validation(_) -> Order:
    return Order.model_validate_json(ORDER)


def errors(_):
    try:
        Order.model_validate({"id": "1", "count": 0, "price": "1.234", "payment": {"method": "transfer", "iban": "x"}})
    except ValidationError as error:
        return [[each["loc"], each["msg"]] for each in error.errors()]


def schema(_):
    return Order.model_json_schema()


def settings_from_payload(job: Job):
    return [type(job).__name__, len(job.run_id), AnyUrl(job.servers["httpbin"]).scheme]
