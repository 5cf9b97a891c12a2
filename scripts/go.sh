#!/bin/sh
# Runs a command of Go with the build settings of a release, such as: scripts/go.sh build ./cmd/fastqueue
set -e
# shellcheck source=scripts/check/environment.sh
. "$(dirname "$0")/check/environment.sh"

case " $GOFLAGS $*" in
  *" -race"* | *" -asan"* | *" -msan"*) CGO_ENABLED=1 ;;
esac

# Go ends the tests of a package after 10 minutes, which long tests and system tests can
# need. A later -timeout replaces this one.
if [ "${1:-}" = test ]; then
  shift
  set -- test -timeout=30m "$@"
fi

previous=
for argument; do
  shift
  case $previous:$argument in
    # The flag -tags replaces the tags in GOFLAGS instead of adding to them.
    -tags:* | *:-tags=*) argument=$argument,$RELEASE_TAGS ;;
  esac
  set -- "$@" "$argument"
  previous=$argument
done
exec go "$@"
