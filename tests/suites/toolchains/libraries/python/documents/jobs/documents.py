"""Libraries that need data files, late imports or time zones, or have optional native code."""

from datetime import datetime
from pathlib import Path

import jinja2
import jwt
import tenacity
import yaml
from dateutil import parser, relativedelta, rrule, tz

calls = []


@tenacity.retry(
    retry=tenacity.retry_if_exception_type(ConnectionError),
    stop=tenacity.stop_after_attempt(3),
    wait=tenacity.wait_fixed(0.01),
)
def handle(payload: dict, ctx):
    return globals()[payload["check"]](Path(payload["dir"]))


def retried(_):
    calls.append(None)
    if len(calls) < 3:
        raise ConnectionError
    return len(calls)


def templates(_):
    loaders = [
        jinja2.FileSystemLoader("templates"),
        jinja2.FileSystemLoader(Path(__file__).parent.parent / "templates"),
        jinja2.PackageLoader(__name__, "../templates"),
    ]
    environments = [jinja2.Environment(loader=loader, autoescape=True) for loader in loaders]
    return [
        [each.list_templates(), each.get_template("invoice.html").render(name="<Ana>", items=[1, 2])]
        for each in environments
    ]


def tokens(_):
    key = "k" * 32
    token = jwt.encode({"sub": "ana", "exp": 4_000_000_000}, key, "HS256")
    try:
        jwt.decode(jwt.encode({"exp": 1}, key, "HS256"), key, ["HS256"])
    except jwt.ExpiredSignatureError:
        return [token, jwt.decode(token, key, ["HS256"])]


def spreadsheet(directory):
    import openpyxl
    from openpyxl.styles import Font

    workbook = openpyxl.Workbook()
    workbook.active.append(["é", 1.5, datetime(2026, 3, 4), "=B1*2"])
    workbook.active["A1"].font = Font(bold=True)
    workbook.save(directory / "report.xlsx")
    sheet = openpyxl.load_workbook(directory / "report.xlsx").active
    return [[str(cell.value) for cell in sheet[1]], sheet["A1"].font.bold]


def dates(_):
    instant = parser.parse("2026-03-04T20:00Z")
    values = [
        instant.astimezone(tz.gettz("Asia/Tokyo")),
        instant.astimezone(tz.gettz("America/New_York")) + relativedelta.relativedelta(months=4),
        *rrule.rrule(rrule.MONTHLY, count=2, bymonthday=-1, dtstart=instant),
    ]
    return [value.isoformat() for value in values]


def optional_speedup(_):
    return yaml.safe_load(yaml.safe_dump({"a": [1, "é", None]}))
