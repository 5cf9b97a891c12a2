#!/usr/bin/env bash
# Compares FastQueue with other queues on this machine. See doc.go, and --help for all flags.
#
#   scripts/compare/run.sh                                      the whole comparison, about 80 minutes
#   scripts/compare/run.sh --write                              the same; write the results to README.md, docs/benchmarks.md and the chart
#   scripts/compare/run.sh --from /tmp/FILE.json --write        finish an earlier run, or write its results again
#   scripts/compare/run.sh --shapes jobs-512 --rounds 1         a quick test
#   scripts/compare/run.sh --systems fastqueue-wal --base v1.0  this tree and another commit, each with its own client
#   scripts/compare/run.sh --systems fastqueue-wal --rounds 0 --shapes jobs-512 --profiles /tmp/profiles     CPU profiles of one load
#
# The long queue (--waiting), the other clusters (--sizing) and the shapes zones, producers, jobs-memory, jobs-expiring, app, app-labels, app-2k, app-running,
# once and workers are part of a run unless it has a flag that selects loads or systems.
set -euo pipefail
cd "$(dirname "$0")"
# shellcheck source=scripts/check/environment.sh
source ../check/environment.sh # the comparison passes the build settings on to the nodes
go build -o compare .
exec ./compare "$@"
