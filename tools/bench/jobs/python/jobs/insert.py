import os

from sqlalchemy import create_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column


class Base(DeclarativeBase):
    pass


class Event(Base):
    __tablename__ = "events"

    id: Mapped[int] = mapped_column(primary_key=True)
    n: Mapped[int]


engine = create_engine(os.environ["DATABASE_URL"].replace("postgresql:", "postgresql+pg8000:"))


def handle(payload, ctx):
    with Session(engine) as session, session.begin():
        session.add(Event(n=payload["n"]))
