#!/bin/sh
# The program of "receive --post" for the tests of package contract. Its first argument is the path of fastqueue.
program=$1 queue=$2 slots=$3 visibility=$4 limit=$5 drain=$6
set -- --concurrency "$slots" --time-limit "${limit}s"
[ "$visibility" = 0 ] || set -- "$@" --visibility-timeout "${visibility}s"
[ "$drain" = 0 ] || set -- "$@" --job-drain-time "${drain}s"
exec "$program" receive "$queue" --follow --post "${APPLICATION:?}" "$@"
