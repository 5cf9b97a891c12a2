#!/usr/bin/env bash
# Compares Celery on FastQueue with Celery on Redis. It needs Debian's package redis-tools, or redis-server in the PATH.
#
#   scripts/compare/libraries/celery.sh tests                 Celery's own integration tests; lists those that differ
#   scripts/compare/libraries/celery.sh tests -k test_chord   some of them, with options of pytest
#   scripts/compare/libraries/celery.sh chord                 the time of a chord of 10 tasks
#   scripts/compare/libraries/celery.sh chord --tasks 100000 --rounds 1
#   scripts/compare/libraries/celery.sh worker                the rates and costs of a worker, also under Django, and of a group and a chord
#   scripts/compare/libraries/celery.sh idle                  what 100 idle workers cost the nodes of FastQueue
#   scripts/compare/libraries/celery.sh move                  the CPU time and memory of a move from Redis
#
# On a busy machine, test_mutable_errback_called_by_chord_from_group_fail_multiple_on_body_failure
# can fail, because it allows about two seconds for 42 failures.
#
# Celery's source package and all other files are in a temporary folder. FASTQUEUE_PROGRAM names a program that is built already.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
tree=$here/../../..
[[ ${1:-} =~ ^(tests|chord|worker|idle|move)$ ]] || { echo "usage: $0 tests|chord|worker|idle|move [OPTION...]" >&2; exit 2; }
redis=$(command -v redis-server || command -v redis-check-rdb) || { echo "install redis-tools or redis-server" >&2; exit 1; }

folder=$(mktemp -d --tmpdir="${TMPDIR:-/var/tmp}")
trap 'rm -rf "$folder"' EXIT
python3 -m venv "$folder/venv"
export PATH=$folder/venv/bin:$PATH PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_QUIET=1
ln --symbolic "$redis" "$folder/venv/bin/redis-server" # the name selects what the program does
if [[ -n ${FASTQUEUE_PROGRAM:-} ]]; then
  cp "$FASTQUEUE_PROGRAM" "$folder/venv/bin/fastqueue"
else
  "$tree/scripts/go.sh" -C "$tree" run -exec 'cp -f' ./cmd/fastqueue "$folder/venv/bin/fastqueue"
fi
pip install --no-compile --requirement "$here/requirements.txt" --editable "$tree/sdk/python"

[[ $1 != worker ]] || pip install --no-compile django==6.1.4
if [[ $1 == tests ]]; then
  pip install --no-compile pytest==9.1.1 pytest-rerunfailures==16.7 pytest-timeout==2.4.0 pytest-order==1.5.0 pytest-subtests==0.15.0 pydantic
  pip download --no-deps --no-binary celery --dest "$folder" "$(grep '^celery==' "$here/requirements.txt")"
  tar --extract --file "$folder"/celery-*.tar.gz --directory "$folder" --strip-components 1
fi
python "$here/celery_$1.py" "$folder" "${@:2}"
