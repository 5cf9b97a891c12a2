#!/usr/bin/env bash
# Builds the container image from the binary and the licenses of a release, as a file for "docker load". scripts/release.sh calls it.
# It uses only the last stage of deploy/Dockerfile, so it needs no base image, no daemon and no emulator.
#
#   scripts/release_image.sh v1.2.3 dist amd64
set -euo pipefail
cd "$(dirname "$0")/.."

(($# == 3)) || { echo "usage: scripts/release_image.sh VERSION DIRECTORY ARCHITECTURE" >&2; exit 2; }
version=$1 out=$(realpath "$2") arch=$3
binary=$out/fastqueue-$version-linux-$arch

work=$(mktemp -d)
buildah=(buildah --root "$work/storage" --runroot "$work/run" --storage-driver vfs)
# Without root, only buildah can delete the files of the image's user.
trap '"${buildah[@]}" rmi --all --force >/dev/null; rm -rf "$work"' EXIT

# These are the files that the first stage would leave.
umask 022
stage=$work/stage
mkdir -p "$stage"/{out/data,out/root/tmp,etc/ssl/certs}
chmod 1777 "$stage/out/root/tmp"
install --mode=755 "$binary" "$stage/out/fastqueue"
install --mode=644 "$out/LICENSES.txt" "$stage/out"
# The bundle in /etc can contain private authorities of this machine, so take Mozilla's from the package ca-certificates.
awk 1 /usr/share/ca-certificates/mozilla/*.crt >"$stage/etc/ssl/certs/ca-certificates.crt"
sed --quiet '/^FROM scratch/,$ { s/ --from=build//; p }' deploy/Dockerfile >"$work/Dockerfile"

labels=(--label "org.opencontainers.image.version=$version" --label org.opencontainers.image.licenses=Apache-2.0)
"${buildah[@]}" build --quiet --pull-never --format docker --platform "linux/$arch" --timestamp "${SOURCE_DATE_EPOCH:-0}" "${labels[@]}" \
  --tag fastqueue --file "$work/Dockerfile" "$stage" >/dev/null
"${buildah[@]}" push --quiet fastqueue "docker-archive:$work/image.tar:fastqueue:$version"
# The file stays uncompressed, because buildah 1.28 cannot read it after gzip.
mv "$work/image.tar" "$binary.image.tar"
