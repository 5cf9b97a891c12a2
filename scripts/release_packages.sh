#!/usr/bin/env bash
# Builds the deb and rpm packages from the binary and the licenses of a release. scripts/release.sh calls it.
#
#   scripts/release_packages.sh v1.2.3 dist amd64
set -euo pipefail
cd "$(dirname "$0")/.."

(($# == 3)) || { echo "usage: scripts/release_packages.sh VERSION DIRECTORY ARCHITECTURE" >&2; exit 2; }
export VERSION=$1 ARCH=$3
out=$(realpath "$2")
binary=$out/fastqueue-$VERSION-linux-$ARCH

files=$(mktemp -d)
trap 'rm -rf "$files"' EXIT
cp deploy/packages/* "$out/LICENSES.txt" "$files"
cp "$binary" "$files/fastqueue"
scripts/copy_manual.sh "$files/share"
install --mode=644 deploy/fastqueue.env.example "$files/share"
find "$files/share" -exec touch --date="@${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}" {} +
# A package must not write to /usr/local.
for unit in fastqueue fastqueue-relay; do
  sed 's|/usr/local/bin/|/usr/bin/|' "deploy/$unit.service" >"$files/$unit.service"
done

cd "$files"
for format in deb rpm; do
  go run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0 package --packager "$format" --target "$binary.$format" >/dev/null
done
