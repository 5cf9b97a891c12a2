#!/usr/bin/env bash
# Checks the Python library. It installs its tools into .venv, and the tests start real nodes.
#
#   sdk/python/check.sh            linter, type checker and tests
#   sdk/python/check.sh install    only installs
set -euo pipefail
cd "$(dirname "$0")"
# shellcheck source=scripts/check/environment.sh
source ../../scripts/check/environment.sh

# Several steps of scripts/check.sh can run this script concurrently, and only one may install.
exec 9<check.sh
flock 9
wanted=$(echo "$PWD" && cat requirements-dev.txt pyproject.toml)
if [[ $wanted != "$(cat .venv/installed 2>/dev/null)" ]]; then
  python3 -m venv --clear .venv
  .venv/bin/pip install --quiet --disable-pip-version-check --no-compile --requirement requirements-dev.txt --editable .
  echo "$wanted" >.venv/installed
fi
exec 9<&-
[[ ${1:-} != install ]] || exit 0

.venv/bin/ruff check
.venv/bin/ruff format --check --quiet
.venv/bin/mypy
go -C ../.. run -exec 'cp -f' ./cmd/fastqueue "$PWD/.venv/bin/fastqueue" # unlike "go build", this caches the linked program
# The tests mostly wait. Each process has its own node, and runs whole files, which share fixtures.
PATH=$PWD/.venv/bin:$PATH pytest --quiet --numprocesses 3 --dist loadfile
