"""Exports one sheet with LibreOffice, Gnumeric and pandas. Needs soffice, ssconvert, pandas, openpyxl and the locales below."""

import os
import shutil
import subprocess
import tempfile
from datetime import datetime
from pathlib import Path

import openpyxl
import pandas

HERE = Path(__file__).parent
NAMES = ["Date", "Category", "Note", "Quantity", "Amount"]
ROWS = [
    [datetime(2026, 1, 5, 9, 30), "Bücher", "two\nlines", 1200, 1234.5],
    [datetime(2026, 1, 31, 23, 59), 'Café; "to go", hot', None, 1, 1000],
    [datetime(2026, 3, 4), "Bücher", "refund", -1, -19.75],
]
ACCOUNTING = '_("$"* #,##0.00_);_("$"* \\(#,##0.00\\);_("$"* "-"??_);_(@_)'
EUROS = "#,##0.00\\ [$€-407]"


def workbook(directory: str, date_format: str, amount_format: str) -> str:
    book = openpyxl.Workbook()
    for row in [NAMES, *ROWS]:
        book.active.append(row)
    for date, _, _, quantity, amount in book.active.iter_rows(min_row=2):
        date.number_format, quantity.number_format, amount.number_format = date_format, "#,##0", amount_format
    book.save(f"{directory}/sheet.xlsx")
    return f"{directory}/sheet.xlsx"


def run(locale: str, *command: object) -> None:
    subprocess.run(list(map(str, command)), env=os.environ | {"LC_ALL": f"{locale}.UTF-8"}, check=True)


with tempfile.TemporaryDirectory() as scratch:
    # The options of the filter are the delimiter, the quote and the encoding, as numbers.
    for name, locale, options, dates, amounts in [
        ("us-accounting", "en_US", "44,34,76", "m/d/yy h:mm AM/PM", ACCOUNTING),
        ("de-cp1252", "de_DE", "59,34,1", "dd\\.mm\\.yyyy", EUROS),
        ("fr-utf16", "fr_FR", "9,34,65535", "dd/mm/yyyy hh:mm", EUROS),
    ]:
        profile = f"-env:UserInstallation=file://{scratch}/{locale}"
        target = f"csv:Text - txt - csv (StarCalc):{options},1,,0,false,true,true"
        run(locale, "soffice", profile, "--convert-to", target, "--outdir", scratch, workbook(scratch, dates, amounts))
        shutil.move(f"{scratch}/sheet.csv", HERE / f"libreoffice-{name}.csv")

    sheet = workbook(scratch, "d-mmm-yy", "#,##0.00")
    run("en_US", "ssconvert", sheet, HERE / "gnumeric.csv")
    options = "eol=mac separator=; format=preserve"
    run("en_US", "ssconvert", "-T", "Gnumeric_stf:stf_assistant", "-O", options, sheet, HERE / "gnumeric-cr.csv")

frame = pandas.DataFrame(ROWS, columns=NAMES)
frame.to_csv(HERE / "pandas.csv")
frame.to_csv(HERE / "pandas-bom.csv", sep=";", decimal=",", encoding="utf-8-sig", index=False, quoting=1)
frame["Date"] = frame["Date"].dt.tz_localize("America/New_York")
frame.to_csv(HERE / "pandas-utf16.csv", sep="\t", encoding="utf-16", index=False)
