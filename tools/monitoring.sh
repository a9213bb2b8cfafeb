#!/usr/bin/env bash
# Checks with promtool: the alert rules and their tests, the queries of the Grafana dashboard, and the metrics of a daemon.
# Usage: tools/monitoring.sh JOBQ. Without promtool, unpacks Debian's package into $JOBQ_CI_CACHE.
set -euo pipefail
jobq=$(realpath "$1")
cd "$(dirname "$0")/.."
source tools/daemon.sh

tools=${JOBQ_CI_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/jobq-ci}/prometheus
if ! command -v promtool >/dev/null && [ ! -x "$tools/usr/bin/promtool" ]; then
  mkdir -p "$tools"
  # A fresh machine has no package lists yet.
  [ "$EUID" -ne 0 ] || apt-get update -qq
  (cd "$tools" && apt-get download prometheus && dpkg -x prometheus_*.deb . && rm prometheus_*.deb)
fi
PATH=$PATH:$tools/usr/bin

promtool check rules docs/monitoring/alerts.yml
promtool test rules docs/monitoring/alerts.test.yml

scratch=$(mktemp -d)
daemon=
trap '[ -z "$daemon" ] || kill "$daemon"; rm -rf "$scratch"' EXIT

# Each query as a rule, which promtool can check.
python3 - >"$scratch/queries.yml" <<'PYTHON'
import json
panels = json.load(open("docs/monitoring/grafana.json"))["panels"]
queries = [target["expr"].replace("$__rate_interval", "5m") for panel in panels for target in panel["targets"]]
rules = [{"record": f"query{number}", "expr": query} for number, query in enumerate(queries)]
print(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
PYTHON
promtool check rules "$scratch/queries.yml"

mkdir "$scratch/plugins"
cp plugins/process_csv.wasm "$scratch/plugins/"
cd "$scratch"
start_daemon "$jobq"
"$jobq" enqueue process_csv '{}' --wait=60s >/dev/null || true
python3 -c 'import sys, urllib.request as request; print(request.urlopen(sys.argv[1]).read().decode())' "$url/metrics" | promtool check metrics
