#!/usr/bin/env bash
# Builds the archive with the manual as a static site. scripts/release.sh calls it.
#
#   scripts/release_site.sh dist
set -euo pipefail
if (($# != 1)) || [[ ! -d $1 ]]; then
  echo "usage: scripts/release_site.sh DIRECTORY, with an existing directory" >&2
  exit 2
fi
out=$(realpath "$1")
cd "$(dirname "$0")/.."

version=$(scripts/version.sh)
name=fastqueue-v$version-manual
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

tools=$(scripts/site/install.sh)
scripts/copy_manual.sh "$work/manual"
[[ -e $out/fastqueue-client-$version-javadoc.jar ]] || scripts/release_java.sh "$out"
scripts/site/libraries.sh "$out" "$work/libraries"
"$tools/bin/python" scripts/site/build.py "$version" "$work/manual" "$work/libraries" "$work/$name"
tar --create --sort=name --mtime="@${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}" \
  --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX --directory="$work" "$name" |
  gzip --no-name >"$out/$name.tar.gz"
