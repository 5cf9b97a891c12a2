#!/bin/sh
# The program of "receive --exec" for the tests of package contract. Its first arguments are the path of fastqueue, and
# whether that has --result and --keep-output. Its queues always share their slots.
program=$1 results=$2 queue=$3 slots=$4 visibility=$5 limit=$6 drain=$7
set -- --concurrency "$slots"
[ "$visibility" = 0 ] || set -- "$@" --visibility-timeout "${visibility}s"
[ "$limit" = 0 ] || set -- "$@" --time-limit "${limit}s"
[ "$drain" = 0 ] || set -- "$@" --job-drain-time "${drain}s"
[ "$results" = false ] || set -- "$@" --result --keep-output
exec 9>&1 # for the lines that jobs print, because their standard output can be a result
IFS=,
# shellcheck disable=SC2086 # it has the names of the queues
exec "$program" receive $queue --follow --exec '. testdata/exec_job.sh' "$@"
