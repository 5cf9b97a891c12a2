#!/usr/bin/env bash
# The application with the command line. It has only the commands of the features. See ../contender.py.
set -euo pipefail

for queue in shop.t0 shop.build; do
  fastqueue queue create "$queue" --max-length 1000000 --keep-finished 1d --labels group --max-schedules 1000000 >&2
done
# shellcheck disable=SC2016 # the worker's shell expands it
fastqueue receive shop.build --follow --keep-output --exec 'seq --format "compiling module %.0f" "$(cat)"' >/dev/null &

ready() { echo 0; }
follow() { fastqueue wait shop.build "$(fastqueue send shop.build "$1")" --follow 2>&1 | awk '/^compiling/ { last = $3 } END { print last }'; }
search() { fastqueue find --group "$1" --max 1000000 | awk 'END { print NR - 1 }'; }
count() { fastqueue find --group "$1" --count | awk 'END { print $3 }'; }
schedule() {
  seq "$2" | xargs --max-procs "$3" -I '{}' fastqueue schedule customer set shop.t0 "$1-{}" \
    --cron '0 9 29 2 *' --time-zone Europe/Berlin --group "$1" --body '{}' >/dev/null
  echo "$2"
}
schedules() { fastqueue schedule customer list shop.t0 --group "$1" --max 1000000 | awk 'END { print NR - 1 }'; }
erase() { fastqueue erase --group "$1" --yes | tr -d , | awk '{ print $2 + $5 }'; }

trap 'kill $!' EXIT
while read -ra words; do
  "${words[@]}" </dev/null
done
