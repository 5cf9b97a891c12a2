#!/usr/bin/env bash
# Builds the files of a release, which docs/install.md lists. It needs Go, Python, Node.js, helm and buildah. The same source and the
# same versions of these programs always give the same binaries, archives, packages and libraries.
#
#   scripts/release.sh v1.2.3 dist                # all platforms
#   scripts/release.sh v1.2.3 dist linux/amd64    # only this one
#
# IMAGE_REPOSITORY, such as registry.example.com/fastqueue, is where the chart looks for the image.
set -euo pipefail
cd "$(dirname "$0")/.."

if (($# < 2)) || [[ ! $1 =~ ^v[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$ ]]; then
  echo "usage: scripts/release.sh VERSION DIRECTORY [PLATFORM...], with a version such as v1.2.3" >&2
  exit 2
fi
version=$1 out=$2
platforms=("${@:3}")
((${#platforms[@]} > 0)) || platforms=({linux,darwin}/{amd64,arm64})
for platform in "${platforms[@]}"; do
  [[ $platform =~ ^(linux|darwin)/(amd64|arm64)$ ]] || { echo "$platform is not linux/amd64, linux/arm64, darwin/amd64 or darwin/arm64" >&2; exit 2; }
done
programs=(go python3 npm helm)
[[ ${platforms[*]} != *linux/* ]] || programs+=(buildah)
for program in "${programs[@]}"; do
  command -v "$program" >/dev/null || { echo "install $program first" >&2; exit 1; }
done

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
  helm package "$work/chart" --version "${version#v}" --app-version "$version" --destination "$work" >/dev/null
  mv "$work/fastqueue-${version#v}.tgz" "$out/fastqueue-chart-${version#v}.tgz"
}

# Packs a binary into a directory of the same name. For Linux, it adds the files that deploy/README.md installs.
build_archive() {
  local name=$1
  install -D --mode=755 "$out/$name" "$work/$name/fastqueue"
  install --mode=644 "$out/LICENSES.txt" "$work/$name"
  [[ $name != *-linux-a??64 ]] || install -D --mode=644 --target-directory="$work/$name/deploy" deploy/fastqueue.{service,env.example}
  tar --create --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --directory="$work" "$name" |
    gzip --no-name >"$out/$name.tar.gz"
}

build_chart
scripts/licenses.sh >"$out/LICENSES.txt"
scripts/release_libraries.sh "$version" "$out"
for platform in "${platforms[@]}"; do
  os=${platform%/*} arch=${platform#*/}
  # The settings of this machine must not change the result.
  env GOFLAGS= GOEXPERIMENT= GOAMD64=v1 GOARM64=v8.0 CGO_ENABLED=0 GOOS="$os" GOARCH="$arch" \
    go build -trimpath -buildvcs=false -ldflags="-s -X main.release=$version" -o "$out/fastqueue-$version-$os-$arch" ./cmd/fastqueue
  build_archive "fastqueue-$version-$os-$arch"
  if [[ $os == linux ]]; then
    scripts/release_packages.sh "$version" "$out" "$arch"
    scripts/release_image.sh "$version" "$out" "$arch"
  fi
done
(cd "$out" && sha256sum -- * >SHA256SUMS)
