#!/usr/bin/env bash
# Compares FastQueue with other queues on this machine. See doc.go, and --help for all flags.
#
#   scripts/compare/run.sh                                      the table in the README, about 15 minutes
#   scripts/compare/run.sh --rounds 1 --duration 2s             a quick test
#   scripts/compare/run.sh --systems fastqueue-wal --base v1.0  this tree and another commit, each with its own client
#   scripts/compare/run.sh --waiting 10000000 --write           also a long queue; write the results to README.md and docs/benchmarks.md
#   scripts/compare/run.sh --shapes goals --base v1.0           all loads that have a goal
#   scripts/compare/run.sh --systems fastqueue-wal --rounds 0 --shapes jobs-512 --profiles /tmp/profiles     CPU profiles of one load
set -euo pipefail
cd "$(dirname "$0")"
go build -o compare .
exec ./compare "$@"
