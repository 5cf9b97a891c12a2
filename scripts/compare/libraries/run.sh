#!/usr/bin/env bash
# Compares the libraries for TypeScript and Python with BullMQ, Celery, Absurd and DBOS on this machine. See --help for all flags.
#
#   scripts/compare/libraries/run.sh                          all rows, about 9 minutes
#   scripts/compare/libraries/run.sh --rounds 1 --scale 0.1   a quick test
#   scripts/compare/libraries/run.sh --only 'always|1 node'   some rows
#   scripts/compare/libraries/run.sh --write                  also write the results to docs/benchmarks.md
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
tree=$here/../../..

install_package() {
  local sudo=()
  ((EUID == 0)) || sudo=(sudo)
  "${sudo[@]}" apt-get update --quiet
  "${sudo[@]}" apt-get install --quiet --yes --no-install-recommends "$1"
}

install() {
  python3 -m venv "$here/.venv"
  "$here/.venv/bin/pip" install --quiet --disable-pip-version-check --requirement "$here/requirements.txt" --editable "$tree/sdk/python"
  npm --prefix "$here" ci --silent --ignore-scripts --no-audit --no-fund
  "$tree/sdk/typescript/check.sh" install
  "$tree/scripts/go.sh" -C "$tree" run -exec 'cp -f' ./cmd/fastqueue "$here/.venv/bin/fastqueue" # unlike "go build", this caches the linked program

  # Debian's package redis-server adds only a service and this link to redis-tools.
  if ! command -v redis-server >/dev/null; then
    if [[ ! -x /usr/bin/redis-check-rdb ]]; then
      install_package redis-tools
    fi
    ln --symbolic --force /usr/bin/redis-check-rdb "$here/.venv/bin/redis-server"
  fi
  command -v initdb >/dev/null || compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || install_package postgresql
}

install >&2
postgres=$(compgen -G '/usr/lib/postgresql/*/bin' | tail -n 1 || true) # Debian keeps it out of the PATH
PATH=$here/.venv/bin:${postgres:+$postgres:}$PATH exec python "$here/${COMPARISON:-compare.py}" "$@"
