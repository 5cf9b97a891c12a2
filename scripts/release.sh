#!/usr/bin/env bash
# Builds the files of a release: static binaries, the licenses of all linked modules, the Python wheel, the npm tarball, and
# checksums. If Docker runs, it also builds the container image. The same source and the same version of Go always give the same binaries.
#
#   scripts/release.sh v1.2.3 dist                # all platforms
#   scripts/release.sh v1.2.3 dist linux/amd64    # only this one, and no image
set -euo pipefail
cd "$(dirname "$0")/.."

if (($# < 2)) || [[ ! $1 =~ ^v[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$ ]]; then
  echo "usage: scripts/release.sh VERSION DIRECTORY [PLATFORM...], with a version such as v1.2.3" >&2
  exit 2
fi
version=$1 out=$2
platforms=("${@:3}")
((${#platforms[@]} > 0)) || platforms=({linux,darwin}/{amd64,arm64})

mkdir -p "$out"
if [[ -n $(ls -A "$out") ]]; then
  echo "$out must be empty" >&2
  exit 2
fi
scripts/licenses.sh >"$out/LICENSES.txt"
scripts/release_libraries.sh "$version" "$out"
for platform in "${platforms[@]}"; do
  # The settings of this machine must not change the result.
  env GOFLAGS= GOEXPERIMENT= GOAMD64=v1 GOARM64=v8.0 CGO_ENABLED=0 GOOS="${platform%/*}" GOARCH="${platform#*/}" \
    go build -trimpath -buildvcs=false -ldflags="-s -X main.release=$version" -o "$out/fastqueue-$version-${platform/\//-}" ./cmd/fastqueue
done
(cd "$out" && sha256sum -- * >SHA256SUMS)

if (($# > 2)); then
  exit
elif docker info >/dev/null 2>&1; then
  docker build --build-arg VERSION="$version" --tag "fastqueue:$version" --file deploy/Dockerfile .
else
  echo "Docker does not run, so there is no container image" >&2
fi
