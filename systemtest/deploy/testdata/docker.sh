# shellcheck shell=bash
# Runs the Docker commands of docs/install.md with buildah under chroot, which needs no daemon and no cgroups. The user, the variables
# and the command come from the image. The container shares the network of the shell. $WORK is an empty directory.
buildah() { command buildah --root "$WORK/storage" --runroot "$WORK/run" --storage-driver vfs "$@"; }

docker() {
  case $* in
    "load --input "*) buildah pull --quiet "docker-archive:$3" ;;
    "run --detach --name fastqueue --publish 127.0.0.1:9080:9080 --volume fastqueue:/data "*)
      local command
      buildah from --quiet --pull-never --name fastqueue "${!#}"
      read -ra command <<<"$(buildah inspect --format '{{with .OCIv1.Config}}{{range .Entrypoint}}{{.}} {{end}}{{range .Cmd}}{{.}} {{end}}{{end}}' fastqueue)"
      buildah run --isolation chroot fastqueue -- "${command[@]}" >&2 &
      ;;
    "exec fastqueue "*) buildah run --isolation chroot fastqueue -- "${@:3}" ;;
    *) echo "unknown command: docker $*" >&2 && return 1 ;;
  esac
}
