# shellcheck shell=bash
# The steps that test Go packages without the build tag "system".

# Tests have small heaps, which Go would otherwise collect all the time.
test_gogc=400

# Go does not notice that a cached result had another seed.
flag_for_seed() { ((CHECK_SEED == 1)) || echo -count=1; }

# shellcheck disable=SC2046,SC2154 # no flag or one; from check.sh and static.sh
step_test() {
  export GOGC=$test_gogc
  env "${plain_settings[@]}" go test $(flag_for_seed) ./...
  for module in "${other_modules[@]}"; do go -C "$module" test $(flag_for_seed) ./...; done
}

# Runs the tests in the files with the build tag "long", which the step "test" leaves out.
step_long() {
  local files names packages
  locked need_clone
  mapfile -t files < <(git grep --untracked -l '^//go:build.*\blong\b' -- '*_test.go')
  ((${#files[@]} > 0)) || { echo 'no file has the build tag "long"' >&2; return 1; }
  names=$(sed -nE 's/^func ((Test|Fuzz|Example)\w*)\(.*/\1/p' "${files[@]}" | paste -sd '|')
  mapfile -t packages < <(dirname "${files[@]/#/./}" | sort -u)
  # shellcheck disable=SC2046 # no flag or one
  GOGC=$test_gogc scripts/go.sh test -tags long -vet=off $(flag_for_seed) -run "^($names)\$" "${packages[@]}"
}

# The part of the steps "test" and "long" that reads the files of the libraries.
step_documents() { scripts/go.sh test -tags long ./internal/version ./systemtest/manual; }

# The part of the step "test" that reads every page. It needs no node.
step_links() {
  go test -run 'Names?Existing|TwoClicksAway' ./systemtest/manual
  go test ./internal/version
}

step_model() {
  scripts/go.sh test -tags long -vet=off ./fsm -run 'MatchesModel$' -rapid.nofailfile -model-seeds "${MODEL_SEEDS:-10}" -timeout 24h
  scripts/go.sh test -tags long -vet=off ./fsm -run 'AcceptedWork|WorkOutside' -workloads 1000 -timeout 1h
}

# Clusters need enough CPU time for their heartbeats, so as many tests run at once as there are CPUs.
race() {
  locked need gcc:gcc,libc6-dev
  # No package can do without the detector, which would miss its allocations and report reused memory as a race.
  GOGC=$test_gogc scripts/go.sh test -race -tags long -vet=off -parallel "$(nproc)" -timeout 30m "$@"
}

# Reads the names of files, and prints a pattern for the tests of those that start a goroutine.
concurrent_tests() {
  xargs grep -lE '^\s*go |\.Go\(' | xargs sed -n 's/^func \(Test\w*\)(t .*/^\1$/p' | paste -sd '|'
}

# The quick step has the packages whose goroutines share the most state, and these tests of whole clusters.
quick_race_packages=(./auth ./cluster/replica ./cluster/transport)
quick_race_tests='^Test(LongPolls|SendsSucceedDuringTransfer|SendContinuesWithNextLeader|RemovingMembers|BackupsIncludeConfirmedWrites|InterruptedSnapshotIsSentAgain)$'

# It also has the concurrent tests of the API and the Go library that need no build tag.
step_race() {
  local tests
  tests=$(find httpd client -maxdepth 1 -name '*_test.go' -exec grep -L '^//go:build' {} + | concurrent_tests)
  race -run "$tests|$quick_race_tests" ./httpd ./client ./cluster
  race "${quick_race_packages[@]}"
}

# These tests of the store write much data from one goroutine. Smaller ones run the same background work.
bulk_store_tests='^Test(SizeStaysLevelThroughTurnovers|BatchBehavesLikeMap)$'

# Runs the race detector for all tests of the API, the Go library, replication and the store.
# The state machine has one writer, so only its concurrent tests can show a race.
step_race_slow() {
  local packages tests
  mapfile -t packages < <(go list ./{httpd,client,auth,cluster,fsm}/... | grep -v '/fsm$')
  race -skip "$bulk_store_tests" "${packages[@]}"
  tests=$(printf '%s\n' fsm/*_test.go | concurrent_tests)
  race -run "$tests" ./fsm
}

# The torture test must find these three bugs. "go run ./systemtest/torture seeded-bugs" tries all of them.
step_seeded_bugs() { go run ./systemtest/torture seeded-bugs --any ack-before-commit retry-without-number superseded-receipt; }

# Go can report the end of -fuzztime itself as the failure "context deadline exceeded", without an input: internal/fuzz
# compares it with the error of a context that has not ended yet. Only such a run is repeated, and the second one counts.
fuzz() {
  local output attempt
  for attempt in 1 2; do
    output=$(scripts/go.sh test -tags long -run '^$' -fuzz "^$1\$" -fuzztime "${FUZZ_TIME:-10s}" -fuzzminimizetime 5s "$2") && attempt=passed
    tail -n 30 <<<"$output"
    [[ $attempt != passed ]] || return 0
    [[ $output == *$'\n    context deadline exceeded\nFAIL'* && $output != *'Failing input'* ]] || break
  done
  return 1
}

# "go test" only replays the known inputs of a fuzz target. This step lets each one search for new inputs.
# The argument is a folder. FUZZ_TIME (10s) is the time for each target.
step_fuzz() {
  local targets file target status=0
  locked need_clone
  targets=$(git grep --untracked --only-matching '^func Fuzz[A-Za-z0-9_]*' -- "${1:-.}/*_test.go") ||
    { echo "$1 has no fuzz target" >&2; return 1; }
  while IFS=: read -r file target; do
    target=${target#func }
    echo "$target in $file"
    fuzz "$target" "./$(dirname "$file")" || status=1
  done <<<"$targets"
  return "$status"
}
