#!/usr/bin/env bash
# Runs all CI checks, or only the named steps.
#
#   scripts/check.sh              about 25 minutes on two CPUs
#   scripts/check.sh vet race     only these two steps
set -euo pipefail
cd "$(dirname "$0")/.."

steps=(gofmt vet staticcheck imports layout levels determinism generated test race system console sdk release seeded_bugs)
staticcheck=honnef.co/go/tools/cmd/staticcheck@v0.8.2

# The race detector needs a C compiler. The system tests run curl, git, the workers in
# docs/workers.md and the programs that read the files in deploy/. The console needs a browser.
install_missing() {
  local wanted missing=() service sudo=()
  for wanted in gcc:gcc git:git curl:curl haproxy:haproxy promtool:prometheus systemd-analyze:systemd protoc:protobuf-compiler \
    python3:python3 node:nodejs npm:npm; do # program:package
    command -v "${wanted%:*}" >/dev/null || missing+=("${wanted#*:}")
  done
  command -v chromium >/dev/null || command -v google-chrome >/dev/null || missing+=(chromium)
  python3 -c 'import ensurepip' 2>/dev/null || missing+=(python3-venv)
  ((${#missing[@]} > 0)) || return 0
  ((EUID == 0)) || sudo=(sudo)
  "${sudo[@]}" apt-get update
  "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends "${missing[@]}" libc6-dev libprotobuf-dev
  # These packages start a server, but the tests start their own.
  for service in haproxy prometheus; do
    if [[ -d /run/systemd/system && " ${missing[*]} " == *" $service "* ]]; then
      "${sudo[@]}" systemctl disable --now "$service"
    fi
  done
}

step_gofmt() { # gofmt exits with 0 even if it lists files
  local found
  found=$(gofmt -l .)
  if [[ -n $found ]]; then
    echo "run gofmt -w on these files:" >&2
    echo "$found" >&2
    return 1
  fi
}

step_vet() {
  go vet ./...
  go vet -tags system ./...
  go vet -tags faultclock ./cmd/fastqueue
  go vet scripts/screenshots.go
  go -C scripts/compare vet ./...
}

step_staticcheck() {
  go run "$staticcheck" -tags system ./...
  go run "$staticcheck" -tags faultclock,system ./cmd/fastqueue
  go -C scripts/compare run "$staticcheck" ./...
}

step_imports() { scripts/imports.sh; }

step_layout() { scripts/layout.sh; }

# Nodes of the last release reject log entries that they do not know. So new commands and fields need the option "level", which
# tells the leader when it may use them.
step_levels() {
  local release fields new
  release=$(git describe --tags --abbrev=0 --match 'v*' 2>/dev/null) || { echo "found no release tag, so there is nothing to compare"; return 0; }
  # Prints MESSAGE.FIELD for all fields without a level.
  fields='{ sub("//.*", "") }
    $1 == "message" || $1 == "enum" { message = $2 }
    !/\(([a-z]+\.)*level\)/ && match($0, /[A-Za-z0-9_]+ = [0-9]+/) { split(substr($0, RSTART), field, " "); print message "." field[1] }'
  new=$(comm -13 <(git grep -h '' "$release" -- 'fsm/fsmpb/*.proto' | awk "$fields" | sort) <(cat fsm/fsmpb/*.proto | awk "$fields" | sort))
  if [[ -n $new ]]; then
    echo "add the option \"level\" to these fields, which are newer than $release:" >&2
    echo "$new" >&2
    return 1
  fi
  # Both releases must be able to run in one cluster.
  local lowest last
  lowest=$(awk '$1 == "MinLevel" { print $3 }' fsm/level.go)
  last=$(git show "$release:fsm/level.go" | awk '$1 == "MaxLevel" { print $3 }')
  if ((lowest > last)); then
    echo "MinLevel in fsm/level.go is $lowest, but clusters of $release have level $last" >&2
    return 1
  fi
}

# Replicas must compute the same state from the same log. fsm/store may start timers, but must not read the clock.
step_determinism() {
  local files found
  mapfile -t files < <(find fsm -name '*.go' ! -name '*_test.go' ! -name '*.pb.go')
  found=$(grep -nE '\btime\.(Now|Since|Until|Sleep|Tick|NewTicker)\b|\brand\.|\bos\.(Getenv|LookupEnv|Environ|Hostname|Getpid)\b' "${files[@]}" || true)
  if [[ -n $found ]]; then
    echo "fsm must not use a clock, random numbers or the environment:" >&2
    echo "$found" >&2
    return 1
  fi
}

# The repository contains the generated code, so that a build needs only Go. The version of protoc may differ.
step_generated() {
  local trees status=0
  trees=$(mktemp -d)
  mkdir "$trees/committed" "$trees/generated"
  find . -name '*.pb.go' -not -path './.git/*' -exec cp --parents {} "$trees/committed" \;
  scripts/generate.sh "$trees/generated"
  diff --recursive --brief --ignore-matching-lines='^//.*protoc *v' "$trees/committed" "$trees/generated" >&2 || status=1
  rm -rf "$trees"
  ((status == 0)) || echo "the generated code is out of date: run scripts/generate.sh and commit the result" >&2
  return "$status"
}

step_test() {
  go test ./...
  go -C scripts/compare test ./...
}

# The model test uses one goroutine, and the race detector would slow it down to minutes. Clusters need enough CPU time for their
# heartbeats, so as many tests run at once as there are CPUs.
step_race() {
  go test -race -parallel "$(nproc)" -timeout 20m -skip '^TestStateMachineMatchesModel$' ./auth/... ./client/... ./cluster/... ./fsm/... ./httpd/...
}

# Tests that are slow, or that need root or other programs, have the build tag "system" and names that begin with TestSystem.
step_system() {
  local out
  out=$(go test -tags system -run '^TestSystem' -skip '^TestSystemJourneys$' -timeout 30m -v ./... 2>&1) || { echo "$out"; return 1; }
  if ! grep -E '^--- PASS: TestSystem' <<<"$out"; then
    echo "no system test ran" >&2
    return 1
  fi
}

# The browser runs alone, because it would take the CPUs from the clusters of other tests.
step_console() { go test -tags system -run '^TestSystemJourneys$' ./httpd/console; }

# systemtest/sdk/test.sh without arguments also runs the clients that need Java or more time.
step_sdk() { systemtest/sdk/test.sh python python_query node go go_v1 cli; }

# Builds a release for this platform. The test of the container image has compiled the packages with the same flags.
step_release() {
  local out version
  out=$(mktemp -d)
  trap "rm -rf '$out'" EXIT # of the subshell of this step
  scripts/release.sh v0.0.0 "$out" "$(go env GOHOSTOS)/$(go env GOHOSTARCH)"
  (cd "$out" && sha256sum --check SHA256SUMS)
  version=$("$out"/fastqueue-v0.0.0-* version)
  if [[ $version != "fastqueue v0.0.0 "* ]]; then
    echo "the binary of v0.0.0 has the version $version" >&2
    return 1
  fi
  if grep --quiet --fixed-strings "$PWD/" "$out"/fastqueue-v0.0.0-*; then
    echo "the binary contains the path $PWD, so another machine cannot reproduce it" >&2
    return 1
  fi
}

# The torture test must find these three bugs. "go run ./cmd/torture seeded-bugs" tries all of them.
step_seeded_bugs() { go run ./cmd/torture seeded-bugs --any ack-before-commit retry-without-number superseded-receipt; }

run_step() {
  local began=$SECONDS status=0
  echo "==> $1"
  # Bash ignores "set -e" inside "if" and "||", so the step runs in its own subshell.
  set +e
  (set -e; "step_$1")
  status=$?
  set -e
  if ((status != 0)); then
    echo "==> $1 FAILED" >&2
    exit 1
  fi
  echo "==> $1 passed in $((SECONDS - began)) s"
}

command -v go >/dev/null || { echo "install Go first: https://go.dev/doc/install" >&2; exit 1; }
install_missing
for name in "${@:-${steps[@]}}"; do
  if [[ $(type -t "step_$name") != function ]]; then
    echo "unknown step \"$name\"; use one of: ${steps[*]}" >&2
    exit 2
  fi
  run_step "$name"
done
echo "==> all checks passed"
