#!/usr/bin/env bash
# Compares FastQueue with other queues on this machine. See doc.go, and --help for all flags.
#
#   scripts/compare/run.sh                                      the table in the README, about 15 minutes
#   scripts/compare/run.sh --rounds 1 --duration 2s             a quick test
#   scripts/compare/run.sh --systems fastqueue-wal --base v1.0  this tree and another commit, each with its own client
#   scripts/compare/run.sh --waiting 10000000 --write           also a long queue; write the results to README.md and docs/benchmarks.md
set -euo pipefail
cd "$(dirname "$0")"
go build -o compare .
exec ./compare "$@"
