"""More popular libraries."""

import asyncio
import io
import ssl
from urllib.parse import urlsplit

import aiohttp
import bs4
import pg8000.dbapi
import pypdf
import sentry_sdk
from sqlalchemy import create_engine, func, orm, select

# The arguments of the handler.
job = {}


def connect():
    servers = job["payload"]["servers"]
    url = urlsplit(servers["postgres"])
    context = ssl.create_default_context(cadata=servers["postgres_authority"])
    return pg8000.dbapi.connect("shop", url.hostname, "postgres", url.port, "correct horse battery", ssl_context=context)


# Its pool has the default settings, so it keeps the connection open.
database = create_engine("postgresql+pg8000://", creator=connect)


def handle(payload, ctx):
    job.update(payload=payload, ctx=ctx)
    return globals()[payload["check"]](payload)


async def aiohttp_requests(payload):
    async def fetch(method, path, **options):
        async with session.request(method, payload["servers"]["probe"] + path, **options) as response:
            return await response.json()

    async with aiohttp.ClientSession() as session:
        met = await asyncio.gather(*(fetch("GET", f"/barrier/{payload['run']}/5") for _ in range(5)))
        return [met, await fetch("POST", "/upload", data=io.BytesIO(b"x" * 1_000_000))]


def sqlalchemy_orm(payload):
    class Base(orm.DeclarativeBase):
        pass

    class Order(Base):
        __tablename__ = "orders"
        id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
        total: orm.Mapped[int]

    engine = create_engine(f"sqlite:///file:{payload['dir']}/shop.db?nolock=1&uri=true")
    Base.metadata.create_all(engine)
    with orm.Session(engine) as session:
        session.add_all([Order(total=950), Order(total=50)])
        session.commit()
        return session.scalar(select(func.sum(Order.total)))


def backend():
    with database.connect() as connection:
        return connection.scalar(select(func.pg_backend_pid()))


def sqlalchemy_pool(_):
    return backend() == backend()


def sqlalchemy_pool_in_steps(_):
    return job["ctx"].step("first", backend) == job["ctx"].step("second", backend)


async def sqlalchemy_pool_before_sleep(_):
    job["ctx"].step("query", backend)
    await job["ctx"].sleep("nap", "1d")


def beautifulsoup(_):
    soup = bs4.BeautifulSoup("<ul><li class=a>caf&eacute;<li>tea</ul>".encode("cp1252"), "html.parser")
    return [item.contents[0] for item in soup.select("li.a")]


def pdf(_):
    writer, file = pypdf.PdfWriter(), io.BytesIO()
    writer.add_blank_page(200, 100).rotate(90)
    writer.add_metadata({"/Title": "Invoice"})
    writer.write(file)
    reader = pypdf.PdfReader(file)
    return [reader.metadata.title, reader.pages[0].rotation]


def sentry_event(payload):
    sentry_sdk.init(payload["servers"]["probe_plain"].replace("//", "//key@") + "/1")
    sentry_sdk.capture_message("hello")
    sentry_sdk.flush()
