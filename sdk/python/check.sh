#!/usr/bin/env bash
# Checks the Python library. It installs its tools into .venv, and the tests start real nodes.
#
#   sdk/python/check.sh            linter, type checker and tests
#   sdk/python/check.sh install    only installs
set -euo pipefail
cd "$(dirname "$0")"
# shellcheck source=scripts/check/environment.sh
source ../../scripts/check/environment.sh

# Copies the environment that an earlier clone has installed, and corrects the paths in it.
install_from() {
  local origin file
  rm -rf .venv
  if [[ -f $1/origin ]]; then
    origin=$(<"$1/origin")
    cp -a "$1/venv" .venv
    grep -rlIF "$origin" .venv/bin .venv/pyvenv.cfg .venv/lib/*/site-packages/*fastqueue* |
      while IFS= read -r file; do
        sed "s|$origin|$PWD|g" "$1/venv/${file#.venv/}" >"$file"
      done
  else
    python3 -m venv .venv
    .venv/bin/pip install --quiet --disable-pip-version-check --requirement requirements-dev.txt --editable .
    rm -rf "$1/venv"
    cp -a .venv "$1/venv"
    echo "$PWD" >"$1/origin"
  fi
  .venv/bin/python -I -c 'import fastqueue, os; assert os.path.samefile(fastqueue.__path__[0], "src/fastqueue")'
}

# Several steps of scripts/check.sh can run this script concurrently, and only one may install.
exec 9<check.sh
lock_descriptor 9
wanted=$(python3 -VV && command -v python3 && cat requirements-dev.txt pyproject.toml)
if [[ "$PWD $wanted" != "$(cat .venv/installed 2>/dev/null)" ]]; then
  template=$CHECK_CACHE/python-venv/$(cksum <<<"$wanted" | tr ' ' -)
  mkdir -p "$template"
  { lock_descriptor 8 && install_from "$template"; } 8<"${template%/*}"
  echo "$PWD $wanted" >.venv/installed
fi
exec 9<&-
[[ ${1:-} != install ]] || exit 0

.venv/bin/ruff check
.venv/bin/ruff format --check --quiet
.venv/bin/mypy
go -C ../.. run -exec 'cp -f' ./cmd/fastqueue "$PWD/.venv/bin/fastqueue" # unlike "go build", this caches the linked program
# The tests mostly wait. Each process has its own node, and runs whole files, which share fixtures.
# A test that hangs prints the stacks of its threads, and ends the run.
PATH=$PWD/.venv/bin:$PATH pytest --quiet --numprocesses 3 --dist loadfile --max-worker-restart 0 \
  --override-ini faulthandler_timeout=300 --override-ini faulthandler_exit_on_timeout=true
