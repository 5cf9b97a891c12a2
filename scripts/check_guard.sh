#!/usr/bin/env bash
# Shows that the compatibility tests find breaks. It applies each patch of scripts/seeded_breaks to
# a copy of the tree. With arguments, it tries only the patches with those names.
#
# A patch begins with its description and these lines:
#
#   Test: PACKAGE PATTERN    the tests that must fail, as for "go test -run"
#   Reports: TEXT            what their output must contain
set -euo pipefail
cd "$(dirname "$0")/.."

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
git clone --quiet --no-checkout . "$scratch/tree"
git ls-files -z --cached --others --exclude-standard |
  tar --null --files-from=- --create --file=- | tar --extract --file=- --directory="$scratch/tree"
cd "$scratch/tree"
sdk/python/check.sh install

(($# > 0)) || set -- scripts/seeded_breaks/*.patch
status=0
for name; do
  patch=scripts/seeded_breaks/$(basename "$name" .patch).patch
  read -r package pattern < <(sed -n 's/^Test: //p' "$patch")
  report=$(sed -n 's/^Reports: //p' "$patch")
  git apply "$patch"
  if ! scripts/go.sh test -tags system -vet=off -count 1 -run "$pattern" "$package" &>"$scratch/log" &&
    grep --text --fixed-strings --max-count 1 -- "${report:?}" "$scratch/log"; then
    echo "==> $patch: found"
  else
    cat "$scratch/log"
    echo "==> $patch: NOT FOUND"
    status=1
  fi
  git apply --reverse "$patch"
done
exit "$status"
