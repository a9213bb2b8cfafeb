#!/usr/bin/env bash
# Exports the sheet of generate.py with Python's csv module, sqlite3 and psql. The PG* variables select a server.
set -euo pipefail
cd "$(dirname "$0")"

python3 - <<'EOF'
import csv

rows = [
    ["date", "category", "note", "quantity", "amount"],
    ["2026-01-05 09:30:00", "Bücher", "two\nlines", 1200, 1234.5],
    ["2026-01-31 23:59:00", 'Café; "to go", hot', None, 1, 1000],
    ["2026-03-04", "Bücher", "refund", -1, -19.75],
]
with open("python.csv", "w", newline="", encoding="utf-8") as file:
    csv.writer(file).writerows(rows)
EOF

sqlite3 -csv -header :memory: '.import python.csv sales' \
    'SELECT date, category, note, CAST(quantity AS INTEGER) AS quantity, CAST(amount AS REAL) AS amount FROM sales' >sqlite3.csv

PGTZ=America/New_York PGCLIENTENCODING=UTF8 psql --quiet --csv \
    -c 'CREATE TEMPORARY TABLE sales (date timestamptz, category text, note text, quantity int, amount numeric(12, 2))' \
    -c '\copy sales FROM python.csv CSV HEADER' -c 'TABLE sales' >psql.csv
