#!/usr/bin/env bash
# Migrates a data directory of version 0.1. It builds two programs into scripts/migrate/bin, and passes its arguments to
# one of them. See docs/upgrading.md, or run it with --help.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

fail() {
  echo "migrate: $1" >&2
  exit 1
}

for tool in git go tar; do
  command -v "$tool" >/dev/null || fail "$tool is not in \$PATH: install it, or build on another machine (docs/upgrading.md)"
done
commit=$(git -C "$here" rev-parse --quiet --verify '5412592^{commit}') ||
  fail "this copy of FastQueue lacks the commit of version 0.1, whose code reads the old data: use a Git clone, and run \"git fetch --unshallow\" in a shallow one"

# The path of the old source never changes, so Go compiles it only once. The tests use the same copy.
release=${XDG_CACHE_HOME:-$HOME/.cache}/fastqueue/releases/$commit
if [[ ! -d $release/source ]]; then
  mkdir -p "$release"
  unfinished=$(mktemp -d "$release/unfinished-XXXXXX")
  mkdir "$unfinished/source"
  git -C "$here/../.." archive "$commit" | tar -x -C "$unfinished/source"
  mv "$unfinished/source" "$release" || [[ -d $release/source ]] # another process can be faster
  rm -rf "$unfinished"
fi

"$here/../go.sh" build -C "$release/source" -buildvcs=false -o "$here/bin/export" "$here/export.go" "$here/record.go"
"$here/../go.sh" build -C "$here" -buildvcs=false -o "$here/bin/migrate" .
exec "$here/bin/migrate" "$@"
