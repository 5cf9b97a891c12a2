#!/usr/bin/env bash
# Pushes the images of a release to a registry, as one image for all architectures. Run "buildah login" first.
# The destination has the syntax of buildah, and further arguments go to "buildah manifest push".
#
#   scripts/release_push.sh dist docker://registry.example.com/fastqueue:v1.2.3
set -euo pipefail
shopt -s nullglob

(($# >= 2)) || { echo "usage: scripts/release_push.sh DIRECTORY docker://REPOSITORY:TAG [FLAG...]" >&2; exit 2; }
images=("$1"/*.image.tar)
((${#images[@]} > 0)) || { echo "$1 contains no image of a release" >&2; exit 2; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
buildah=(buildah --root "$work/storage" --runroot "$work/run" --storage-driver vfs)
"${buildah[@]}" manifest create release >/dev/null
for image in "${images[@]}"; do
  "${buildah[@]}" manifest add release "docker-archive:$(realpath "$image")" >/dev/null
done
"${buildah[@]}" manifest push --quiet --all "${@:3}" release "$2"
