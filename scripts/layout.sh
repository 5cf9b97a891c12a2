#!/usr/bin/env bash
# Checks the names of files, and the sizes of files, types and folders, so that newcomers find their way. Prints every violation.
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
  for file in ${1// //*.go }/*.go; do # $1 can be a pattern, or several folders
    case $file in
      *_test.go | *.pb.go | */doc.go | *_linux.go) ;;
      *) grep --quiet '^//go:build' "$file" || echo "$file" ;;
    esac
  done
}

# A resource has the same name in every layer. Add new resources here.
for package in "fsm fsm/access" "httpd/internal/api/*" "client client/admin" "cmd/fastqueue/*"; do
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

# A file has one job, and no job needs more lines than these.
while read -r lines file; do
  ((lines <= 700)) || violation "$file: $lines lines, and files have at most 700"
done < <(find auth client cluster cmd fsm httpd internal -name '*.go' ! -name '*_test.go' ! -name '*.pb.go' -exec wc -l {} + | grep '\.go$')

# Usage: limit_methods FOLDER TYPE LIMIT [PATTERN FOR THE NAME]
limit_methods() {
  local methods
  methods=$(find "$1" -maxdepth 1 -name '*.go' ! -name '*_test.go' -exec cat {} + | grep -cE "^func \((\w+ )?\*?$2\) ${4:-}" || true)
  ((methods > 0)) || violation "$1: the type $2 has no methods, so correct its name in scripts/layout.sh"
  ((methods <= $3)) || violation "$1: $2 has $methods methods, and may have $3. Give the new feature its own type"
}
limit_methods fsm state 750
limit_methods cluster Node 200
limit_methods httpd Server 60
limit_methods client Client 85 '[A-Z]'

# Usage: limit_files FOLDER PATTERN LIMIT
limit_files() {
  local files
  files=$(find "$1" -maxdepth 1 -name "$2" ! -name '*_test.go' | wc -l)
  ((files <= $3)) || violation "$1: $files source files, and it may have $3. Give a part its own package"
}
limit_files fsm '*.go' 140
limit_files sdk/java/client/src/main/java/com/github/fastqueue '*.java' 100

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
