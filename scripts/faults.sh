#!/usr/bin/env bash
# Runs the fault test of docs/reliability.md and prints its table. It needs root, and one to two hours on two idle CPUs.
#
#   scripts/faults.sh DIR [TIMES]    DIR gets the logs and records; TMPDIR gets the files of the nodes
#
# Each log store gets every fault TIMES times (default: 2), and then about 200 short ones.
# Each log store has one cluster at a time. Two CPUs cannot carry a third one: a node with a faulty disk then needs minutes to join.
set -euo pipefail
times=${2:-2}
[[ $# == [12] && $times =~ ^[1-9][0-9]*$ ]] || { echo "usage: $0 DIR [TIMES]" >&2; exit 2; }
mkdir "$1" # a new directory, so that no older round counts
out=$(realpath "$1")
cd "$(dirname "$0")/.."
scripts/go.sh build -tags faultclock -o "$out/fastqueue" ./cmd/fastqueue
scripts/go.sh build -o "$out/torture" ./systemtest/torture

last_release=07be6972
source=${XDG_CACHE_HOME:-$HOME/.cache}/fastqueue/faults-$last_release # always the same path, for the build cache
mkdir -p "$source"
git archive "$last_release" | tar --extract --directory "$source"
scripts/go.sh -C "$source" build -buildvcs=false -o "$out/released" ./cmd/fastqueue

# Prints the names of the faults from $1 to $2 in the order of "torture list", except for those with their own rounds.
between() { "$out/torture" list | cut -d' ' -f1 | sed -n "/^upgrade\$/d; /^two-versions\$/d; /^distant-nodes\$/d; /^unread-damage-/d; /^$1\$/,/^$2\$/p" | paste -sd,; }

# round STORE SEED TIMES FAULTS [FLAG...]. A failed round does not hide the results of the later ones.
round() {
  local kinds
  kinds=$(tr , '\n' <<<"$4" | wc -l)
  "$out/torture" run --binary "$out/fastqueue" --interval 1500ms --record "$out/$1.jsonl" --log-store "$1" --seed "$2" \
    --injections $(($3 * kinds)) --fault "$4" "${@:5}" >>"$out/$1.log" 2>&1 || status=1
}

# The first rounds have all faults but those that need the machine to themselves. The last one repeats short ones that leave outcomes unknown.
rounds() {
  local seed
  round "$1" 101 "$times" "$(between kill-leader move-home-boots),$(between cut-streams half-open-streams),clock-jump,clock-skew"
  round "$1" 201 "$times" "$(between write-error stall-follower),$(between slow-disks cut-log)"
  # These two need a new cluster. In a larger state, a compaction reads the damage before the backup or snapshot does.
  for seed in $(seq 221 $((220 + times))); do round "$1" "$seed" 1 unread-damage-join,unread-damage-backup; done
  round "$1" 301 "$times" cut-responses,forgotten-responses --node-flag=--snapshot-entries=10 --node-flag=--trailing-logs=5
  round "$1" 401 "$times" "$(between isolate-leader slow-catch-up)"
  round "$1" 701 $((2 * times)) upgrade,kill-leader --binary "$out/released" --next-binary "$out/fastqueue" # there and back
  round "$1" 901 5 two-versions,kill-leader,kill-all,transfers,isolate-leader,lost-peer-responses --round-trip 2ms \
    --binary "$out/released" --next-binary "$out/fastqueue"
  round "$1" 601 14 lost-client-responses,lost-peer-responses,reset-clients,kill-leader --round-trip 2ms
  return "$status"
}

status=0
rounds wal &
wal=$!
rounds bolt &
bolt=$!
wait "$wal" || status=1
wait "$bolt" || status=1
# distant-nodes and kill-follower allow no failed request, so their rounds get the machine to themselves. Beside
# another cluster on slow CPUs, delayed packets miss the leader's timeout, and hashing a password can take seconds.
# The faults of one slow disk compare latencies, which the load of another cluster would decide.
# silent-dns gives host names to the nodes of its round, so the moves run again. Its mount namespaces would keep another round's disks mounted.
for store in wal bolt; do
  round "$store" 211 "$times" "$(between slow-leader slow-reads-follower)"
  round "$store" 451 "$times" "silent-dns,move-frozen,$(between move-back move-home-boots)"
  round "$store" 801 "$times" distant-nodes,kill-leader
  round "$store" 501 15 kill-leader,kill-follower,kill-all,transfers,replace-member,cut-streams,late-frames
done
"$out/torture" report "$out"/*.jsonl
((status == 0)) || echo "a round has failed: see $out/*.log" >&2
exit "$status"
