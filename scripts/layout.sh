#!/usr/bin/env bash
# Checks the names, sizes and first lines of files, so that newcomers find their way. Prints every violation.
set -euo pipefail
shopt -s nullglob
cd "$(dirname "$0")/.."
status=0
violation() {
  echo "$1" >&2
  status=1
}

# The files of a package without tests, generated code, package comments and files for one operating system or build tag.
source_files() {
  local file
  for file in $1/*.go; do # $1 can be a pattern
    case $file in
      *_test.go | *.pb.go | */doc.go | *_linux.go) ;;
      *) grep --quiet '^//go:build' "$file" || echo "$file" ;;
    esac
  done
}

# A resource has the same name in every layer. Add new resources here.
for package in fsm httpd client "cmd/fastqueue/*"; do
  for noun in user api_key queue message cluster; do
    [[ $(source_files "$package") == */$noun[_.]* ]] || violation "$package: no file name begins with $noun"
  done
done

# A package of commands that outgrows its limit gets a neighbour.
for package in cmd/fastqueue cmd/fastqueue/*/; do
  limit=3000
  [[ $package != cmd/fastqueue ]] || limit=800
  lines=$(find "$package" -maxdepth 1 -name '*.go' ! -name '*_test.go' -exec cat {} + | wc -l)
  ((lines < limit)) || violation "$package: $lines source lines, and it must have fewer than $limit"
done

for package in cmd/fastqueue cmd/fastqueue/{cli,node,job,schedule,queue,worker,admin,dev} httpd httpd/internal/* httpd/port httpd/console auth cluster cluster/replica cluster/transport cluster/logstore fsm fsm/store internal/input client/internal/*; do
  for file in $(source_files "$package"); do
    lines=$(wc -l <"$file")
    ((lines <= 400)) || violation "$file: $lines lines, and files have at most 400"
  done
done

# Workarounds are reviewed with every new version of the Raft library.
version=$(go list -m -f '{{.Version}}' github.com/hashicorp/raft)
while read -r file; do
  first=$(head -1 "$file")
  [[ $first == //*"raft $version"* && $first =~ (/issues/|/pull/|thesis) ]] ||
    violation "$file: the first line must name raft $version, and an issue or a section of the Raft thesis"
done < <(find cluster -name 'raft_*.go' ! -name '*_test.go')

# Sentences in the log would make nodes with different versions diverge.
if awk '/^message Error /, /^}/' fsm/fsmpb/*.proto | grep -E '\b(string|bytes)\b' | grep -Ev ' (code|queue|quota) = ' >&2; then
  violation "fsm/fsmpb: message Error must not contain text other than its code, a queue and the prefix of a quota"
fi

exit "$status"
