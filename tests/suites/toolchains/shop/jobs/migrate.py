from shop.db import engine
from shop.models import Base


def handle(payload):
    Base.metadata.create_all(engine)
    return sorted(Base.metadata.tables)
