#!/usr/bin/env bash
# Builds the Python wheel and the npm tarball of a release in a copy of their sources. scripts/release.sh calls it.
#
#   scripts/release_libraries.sh dist
set -euo pipefail
cd "$(dirname "$0")/.."

if (($# != 1)) || [[ ! -d $1 ]]; then
  echo "usage: scripts/release_libraries.sh DIRECTORY, with an existing directory" >&2
  exit 2
fi
out=$(realpath "$1")

copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
git ls-files -z --cached --others --exclude-standard sdk/python sdk/typescript |
  tar --null --files-from=- --create --file=- | tar --extract --file=- --directory="$copy"

cd "$copy/sdk/python"
python3 -m venv "$copy/venv"
# The files in the wheel get a fixed time, the earliest one that ZIP has, so that the checksum does not change.
SOURCE_DATE_EPOCH=315532800 "$copy/venv/bin/pip" wheel --quiet --disable-pip-version-check --no-deps --wheel-dir "$out" .

cd "$copy/sdk/typescript"
npm ci --no-audit --no-fund --loglevel error
npm pack --loglevel error --pack-destination "$out"
