#!/usr/bin/env bash
# Builds the files of a release, which docs/install.md installs. It needs Go, Python, Node.js, Maven, helm and buildah. The same source and
# the same versions of these programs always give the same binaries, archives, packages and libraries.
#
#   scripts/release.sh dist                # all platforms
#   scripts/release.sh dist linux/amd64    # only this one
#   scripts/release.sh v1.2.3 dist         # fails unless this tag is the version of the source
#
# IMAGE_REPOSITORY, such as registry.example.com/fastqueue, is where the chart looks for the image.
set -euo pipefail
cd "$(dirname "$0")/.."

version=v$(scripts/version.sh)
if [[ ${1:-} =~ ^v?[0-9]+\.[0-9]+ ]]; then
  if [[ $1 != "$version" ]]; then
    echo "the tag is $1, but the source is $version: use that tag, or change the version (CONTRIBUTING.md)" >&2
    exit 2
  fi
  shift
fi
if (($# < 1)) || [[ $1 == -* ]]; then
  echo "usage: scripts/release.sh [TAG] DIRECTORY [PLATFORM...]" >&2
  exit 2
fi
out=$1
platforms=("${@:2}")
((${#platforms[@]} > 0)) || platforms=({linux,darwin}/{amd64,arm64})
for platform in "${platforms[@]}"; do
  [[ $platform =~ ^(linux|darwin)/(amd64|arm64)$ ]] || { echo "$platform is not linux/amd64, linux/arm64, darwin/amd64 or darwin/arm64" >&2; exit 2; }
done
programs=(go python3 npm mvn helm)
[[ ${platforms[*]} != *linux/* ]] || programs+=(buildah)
for program in "${programs[@]}"; do
  command -v "$program" >/dev/null || { echo "install $program first" >&2; exit 1; }
done
# The libraries and the chart have copies of the version.
report=$(go test ./internal/version) || { echo "$report" >&2; exit 1; }

umask 022
mkdir -p "$out"
if [[ -n $(ls -A "$out") ]]; then
  echo "$out must be empty" >&2
  exit 2
fi
out=$(realpath "$out")
# All files get the time of the commit.
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The chart gets another name, because helm would choose that of the npm tarball.
build_chart() {
  local repository=${IMAGE_REPOSITORY:-fastqueue}
  cp --recursive --dereference deploy/helm/fastqueue "$work/chart"
  sed --in-place "/^image:/,/^[a-z]/s|^  repository: .*|  repository: $repository|" "$work/chart/values.yaml"
  grep --quiet --fixed-strings --line-regexp "  repository: $repository" "$work/chart/values.yaml" ||
    { echo "cannot set image.repository of the chart to $repository" >&2; return 1; }
  find "$work/chart" -exec touch --date="@$SOURCE_DATE_EPOCH" {} +
  helm package "$work/chart" --destination "$work" >/dev/null
  mv "$work/fastqueue-${version#v}.tgz" "$out/fastqueue-chart-${version#v}.tgz"
}

# Packs a binary and the manual into a directory of the same name. For Linux, it adds the files that deploy/README.md installs.
build_archive() {
  local name=$1
  install -D --mode=755 "$out/$name" "$work/$name/fastqueue"
  install --mode=644 "$out/LICENSES.txt" "$work/$name"
  scripts/copy_manual.sh "$work/$name"
  [[ $name != *-linux-a??64 ]] || install -D --mode=644 --target-directory="$work/$name/deploy" deploy/fastqueue{.service,-relay.service,.env.example}
  tar --create --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --directory="$work" "$name" |
    gzip --no-name >"$out/$name.tar.gz"
}

build_chart
scripts/licenses.sh >"$out/LICENSES.txt"
scripts/release_libraries.sh "$out"
scripts/release_java.sh "$out"
scripts/release_site.sh "$out"
for platform in "${platforms[@]}"; do
  os=${platform%/*} arch=${platform#*/}
  # The settings of this machine must not change the result.
  env GOFLAGS= GOEXPERIMENT= GOAMD64=v1 GOARM64=v8.0 GOOS="$os" GOARCH="$arch" \
    scripts/go.sh build -buildvcs=false -ldflags=-s -o "$out/fastqueue-$version-$os-$arch" ./cmd/fastqueue
  build_archive "fastqueue-$version-$os-$arch"
  scripts/release_server.py "$version" "$out" "$platform"
  if [[ $os == linux ]]; then
    scripts/release_packages.sh "$version" "$out" "$arch"
    scripts/release_image.sh "$version" "$out" "$arch"
  fi
done
(cd "$out" && sha256sum -- * >SHA256SUMS)
