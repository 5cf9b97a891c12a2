#!/usr/bin/env bash
# Migrates the data directory of any release. This version lacks the rules of old log entries, so
# the data goes through one older release that has them, which the script builds from the Git history.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

# The releases that apply old logs, as VERSION:COMMIT. 0.7 has the rules of the levels 1 to 6, and
# each later one those of its own level and the one before.
old_releases=(0.7:cff73456 0.8:07be6972)
first_commit=5412592 # version 0.1, whose directories only its own code can read
converter_commit=${old_releases[0]#*:}

usage() {
  cat <<END
Migrate the data directory of a stopped node of any release. See docs/upgrading.md.

  scripts/migrate/run.sh [OPTION...] DATA_DIR

DATA_DIR then holds a new cluster with one node, and keeps the old files in a subdirectory old-*.

  --old-binary PATH    use this older fastqueue, instead of building one from the Git history:
                       0.7 for a directory of 0.7 or older, and otherwise the version that has written it
  --new-binary PATH    use this fastqueue of the new version, instead of building it from this clone
  --paused=false       run jobs immediately, instead of waiting for "fastqueue cluster resume"

For a directory of 0.1:
  --position           print where the log of the node ends, and change nothing
  DATA_DIR POSITION... migrate the node of a cluster, unless another one has newer data
  --without-majority   migrate although the disks of most nodes are lost; confirmed writes can be missing
END
}

fail() {
  echo "migrate: $1" >&2
  exit 1
}

usage_error() {
  printf 'migrate: %s\n\n%s\n' "$1" "$(usage)" >&2
  exit 2
}

need() {
  command -v "$1" >/dev/null || fail "$1 is not in \$PATH: install it, or migrate on another machine (docs/upgrading.md)"
}

# Prints the cache of a release, which has its files in the folder "source". That path never
# changes, so Go compiles them only once. The tests use the same cache.
cache_of() {
  local commit cache unfinished
  need git && need go && need tar
  commit=$(git -C "$here" rev-parse --quiet --verify "$1^{commit}") ||
    fail "this copy of FastQueue lacks the commit $1, whose code reads the old data: use a Git clone, and run \"git fetch --unshallow\" in a shallow one"
  cache=${XDG_CACHE_HOME:-$HOME/.cache}/fastqueue/releases/$commit
  if [[ ! -d $cache/source ]]; then
    mkdir -p "$cache" && unfinished=$(mktemp -d "$cache/unfinished-XXXXXX") && mkdir "$unfinished/source" || exit
    git -C "$here/../.." archive "$commit" | tar -x -C "$unfinished/source" || exit
    mv "$unfinished/source" "$cache" || [[ -d $cache/source ]] || exit # another process can be faster
    rm -rf "$unfinished"
  fi
  echo "$cache"
}

# Usage: build_once PROGRAM SOURCE_DIR PACKAGE_OR_FILES...
build_once() {
  [[ ! -x $1 ]] || return 0
  echo "migrate: building $1" >&2
  "$here/../go.sh" build -C "$2" -buildvcs=false -o "$1.$$" "${@:3}" && mv -f "$1.$$" "$1"
}

# Converts a directory of 0.1 to one of 0.7, with the migration of that release.
convert_first_version() {
  local first converter tools code
  first=$(cache_of "$first_commit")
  converter=$(cache_of "$converter_commit")
  tools=$converter/migrate-$(go env GOVERSION)
  code=$converter/source/scripts/migrate
  build_once "$tools/export" "$first/source" "$code/export.go" "$code/record.go"
  build_once "$tools/migrate" "$code" .
  "$tools/migrate" "$@"
}

check_binaries() {
  local release is_old=
  for release in "${old_releases[@]}"; do
    [[ -n $old_binary && $("$old_binary" version) != "fastqueue v${release%:*}."* ]] || is_old=1
  done
  [[ -n $is_old ]] || fail "$old_binary is none of the versions ${old_releases[*]%:*}: correct --old-binary"
  [[ -z $new_binary || $("$new_binary" version) == "fastqueue v$("$here/../version.sh") "* ]] ||
    fail "$new_binary is not FastQueue $("$here/../version.sh"): correct --new-binary"
}

# Applies the log with the first release that knows all its entries, and writes the result to
# $work/replayed. Each release refuses a level or an entry that is too new for it.
replay_old_log() {
  local release cache program
  for release in "${old_releases[@]}"; do
    program=$old_binary
    if [[ -z $program ]]; then
      cache=$(cache_of "${release#*:}") || return
      program=$cache/program-$(go env GOVERSION)
      build_once "$program" "$cache/source" ./cmd/fastqueue || return
    fi
    if "$program" restore "$dir" --data-dir "$work/replayed" >/dev/null 2>"$work/errors"; then
      cat "$work/errors" >&2
      return
    fi
    if [[ -n $old_binary ]] || ! grep -Eq 'install (the )?version' "$work/errors"; then break; fi
  done
  cat "$work/errors" >&2
  return 1
}

# The work happens inside the data directory, because that can be a mount point, and because a node
# that found it missing would start an empty cluster. Its node.json says what to do after a kill:
#
#   the old one   the old data is untouched, and the migration begins again
#   the marker    no version starts. The new files are complete, and only the moves are left
#   the new one   the migration is done
marker='{"migration": "unfinished"}'

has_marker() { [[ $(<"$dir/node.json") == "$marker" ]]; }

# Writes the new files to the work directory, and changes nothing else.
write_new_files() {
  local name source=$work/replayed
  [[ ! -e $kept ]] ||
    fail "$dir is already migrated: start the node with \"fastqueue serve\". If the node refuses, move $kept away, and migrate again"
  for name in log state; do
    [[ ! -L $dir/$name ]] || fail "$dir/$name is a link: copy the data directory with \"cp -aL\", and migrate the copy"
  done
  if [[ -z $new_binary ]]; then
    need go
    built=$(mktemp -d)
    new_binary=$built/fastqueue
    build_once "$new_binary" "$here/../.." ./cmd/fastqueue
  fi
  if [[ -z ${FASTQUEUE_JOIN_TOKEN:-} && -f $dir/join-token ]]; then
    FASTQUEUE_JOIN_TOKEN=$(<"$dir/join-token")
    export FASTQUEUE_JOIN_TOKEN
  fi
  rm -rf "$work"
  mkdir -m 700 "$work" "$work/old"
  [[ -z $is_converted ]] || source=$dir # its log is empty
  # The first restore applies the old log, and the second one raises the level.
  if ! { [[ -n $is_converted ]] || replay_old_log; } ||
    ! "$new_binary" restore "$source" --data-dir "$work/new" "--paused=$paused" >"$work/report"; then
    rm -rf "$work"
    fail "$dir is not migrated, and still has its data"
  fi
  rm -rf "$work/replayed"
}

place_marker() {
  local name owner
  for name in node.json join-token admin-password; do
    [[ ! -e $dir/$name ]] || cp -p "$dir/$name" "$work/old/"
  done
  echo "$marker" >"$work/marker"
  if ((EUID == 0)); then
    # shellcheck disable=SC2012 # the options of stat differ between Linux and macOS
    owner=$(ls -ln "$dir/node.json" | awk '{ print $3 ":" $4 }')
    chown -R "$owner" "$work"
  fi
  sync "$work"/old/* "$work/old" "$work/marker" "$work" "$dir"
  move "$work/marker" "$dir/node.json"
}

# Renames a file durably, if it exists.
move() {
  [[ -e $1 ]] || return 0
  mv -f "$1" "$2"
  sync "${2%/*}" "${1%/*}"
}

# Moves the old files out and the new ones in. It skips what an earlier run has done. Files of the
# operator stay.
swap_files() {
  local name file
  [[ -e $work/new/node.json ]] || fail "$work has lost the new files: restore $dir from a copy"
  if [[ -d $work/old ]]; then
    for name in log state members.json founding is-copy local-secret history move.json cluster-address http-address; do
      move "$dir/$name" "$work/old/$name"
    done
    move "$work/old" "$kept"
  fi
  for file in "$work"/new/*; do
    [[ $file == */node.json ]] || move "$file" "$dir/${file##*/}"
  done
  move "$work/new/node.json" "$dir/node.json"
}

migrate_by_restore() {
  work=$dir/unfinished-upgrade kept=$dir/old-data built=
  trap 'rm -rf "$built"' EXIT
  exec 9<"$dir"
  if command -v flock >/dev/null; then # macOS has none
    flock --nonblock 9 || fail "another migration uses $dir: wait until it has ended"
  fi
  if has_marker; then
    swap_files
  elif [[ ! -d $work || ! -d $kept ]]; then # with both, a kill has left only the work directory
    write_new_files
    place_marker
    swap_files
  fi
  [[ ! -f $work/report ]] || sed '/^$/q' "$work/report" # the counts
  rm -rf "$work"
  echo "$dir is migrated, and the old data is in $kept."
  [[ ! -d $dir/old-$first_commit ]] || echo "The files of 0.1 are in $dir/old-$first_commit."
  echo 'Start this node with "fastqueue serve". Other nodes need empty data directories and "fastqueue join".'
  [[ $paused == false ]] || echo 'No job runs until you have reviewed what is overdue, and run "fastqueue cluster resume".'
  echo "People log in again, and old receipts are no longer valid."
}

dir='' old_binary='' new_binary='' paused=true is_converted='' only_position='' first_version_arguments=()
while (($# > 0)); do
  case $1 in
    -h | --help) usage && exit ;;
    --old-binary | --new-binary)
      (($# > 1)) || usage_error "$1 needs a path"
      if [[ $1 == --old-binary ]]; then old_binary=$2; else new_binary=$2; fi
      shift
      ;;
    --paused | --paused=true) paused=true ;;
    --paused=false) paused=false ;;
    --position) only_position=1 && first_version_arguments+=("$1") ;;
    --without-majority) first_version_arguments+=("$1") ;;
    -*) usage_error "unknown flag $1" ;;
    *) if [[ -z $dir ]]; then dir=$1; else first_version_arguments+=("$1"); fi ;;
  esac
  shift
done
[[ -n $dir ]] || usage_error "DATA_DIR is missing"
[[ ! -d $dir || -x $dir && (-r $dir/node.json || ! -e $dir/node.json) ]] ||
  fail "cannot read $dir: run the migration as the owner of the directory, or as root"
[[ -f $dir/node.json ]] || fail "$dir is not the data directory of a node: give the --data-dir of the node"

check_binaries

if grep -q '"incarnation"' "$dir/node.json" || [[ -d $dir/unfinished-migration ]]; then
  if [[ -n $only_position ]]; then
    convert_first_version "$dir" "${first_version_arguments[@]}"
    exit
  fi
  convert_first_version "$dir" ${first_version_arguments[@]+"${first_version_arguments[@]}"} >/dev/null # its advice to start the node is too early
  is_converted=1
elif [[ -n $only_position ]]; then
  usage_error "--position needs a directory of 0.1"
elif ((${#first_version_arguments[@]} > 0)) && [[ ! -d $dir/old-$first_commit ]]; then # with it, a killed command is repeated
  usage_error "${first_version_arguments[0]} needs a directory of 0.1"
fi
migrate_by_restore
