#!/usr/bin/env bash
# Builds the Python wheel and the npm tarball of a release in a copy of their sources. scripts/release.sh calls it.
#
#   scripts/release_libraries.sh v1.2.3 dist
set -euo pipefail
cd "$(dirname "$0")/.."

if (($# != 2)) || [[ ! $1 =~ ^v([0-9]+\.[0-9]+\.[0-9]+)(-([0-9A-Za-z.-]+))?$ || ! -d $2 ]]; then
  echo "usage: scripts/release_libraries.sh VERSION DIRECTORY, with a version such as v1.2.3 and an existing directory" >&2
  exit 2
fi
npm_version=${1#v} python_version=${BASH_REMATCH[1]} prerelease=${BASH_REMATCH[3]} out=$(realpath "$2")

# Python has only three kinds of prerelease, and writes 1.2.3-rc.1 as 1.2.3rc1. Others become development versions.
if [[ $prerelease =~ ^(alpha|beta|rc)\.?([0-9]+)$ ]]; then
  declare -A short=([alpha]=a [beta]=b [rc]=rc)
  python_version+=${short[${BASH_REMATCH[1]}]}${BASH_REMATCH[2]}
elif [[ -n $prerelease ]]; then
  python_version+=.dev0+${prerelease//-/.}
fi

copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
git ls-files -z --cached --others --exclude-standard sdk/python sdk/typescript |
  tar --null --files-from=- --create --file=- | tar --extract --file=- --directory="$copy"

cd "$copy/sdk/python"
sed --in-place "s/^version = .*/version = \"$python_version\"/" pyproject.toml
python3 -m venv "$copy/venv"
# The files in the wheel get a fixed time, the earliest one that ZIP has, so that the checksum does not change.
SOURCE_DATE_EPOCH=315532800 "$copy/venv/bin/pip" wheel --quiet --disable-pip-version-check --no-deps --wheel-dir "$out" .

cd "$copy/sdk/typescript"
npm ci --no-audit --no-fund --loglevel error
npm pkg set version="$npm_version"
npm pack --loglevel error --pack-destination "$out"
