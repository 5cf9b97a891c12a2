# shellcheck shell=bash
# The steps that only read the code.

other_modules=(scripts/compare sdk/go/otelfastqueue) # "./..." does not include them
staticcheck=honnef.co/go/tools/cmd/staticcheck@v0.8.2

# Lets the compiler and the analyzers use more memory, so that they collect their garbage less often.
tune_go_tools() { export GOGC=400 GOMEMLIMIT=3GiB; }

# Lists the files that match a pattern, without those that Git ignores, such as installed packages.
own_files() { git grep --untracked --files-with-matches '' -- "$@"; }

step_gofmt() { # gofmt exits with 0 even if it lists files
  local found
  locked need_clone
  found=$(own_files '*.go' | xargs gofmt -l)
  if [[ -n $found ]]; then
    echo "run gofmt -w on these files:" >&2
    echo "$found" >&2
    return 1
  fi
}

# Checks the scripts that are newer than release 0.2.
step_shellcheck() {
  locked need_clone
  locked need shellcheck
  own_files '*.sh' ':!systemtest/sdk/'{cli,nodes,test}.sh \
    ':!scripts/'{check,check_fails,compare/run,generate,imports,layout,licenses,release}.sh |
    xargs shellcheck --external-sources
}

# The tags "system" and "long" only add files, so these commands see all code. The slower test steps do not repeat vet.
step_vet() {
  tune_go_tools
  scripts/go.sh vet -tags system,long ./...
  scripts/go.sh vet -tags faultclock ./cmd/fastqueue/node
  go vet scripts/screenshots.go
  for module in "${other_modules[@]}"; do go -C "$module" vet ./...; done
}

# The program and "go test ./..." must also compile on macOS.
step_macos() { GOOS=darwin GOARCH=arm64 go vet ./...; }

step_staticcheck() {
  tune_go_tools
  scripts/go.sh run "$staticcheck" -tags system,long ./...
  scripts/go.sh run "$staticcheck" -tags faultclock ./cmd/fastqueue/node
  for module in "${other_modules[@]}"; do go -C "$module" run "$staticcheck" ./...; done
}

step_imports() { scripts/imports.sh; }

# Without internal/fixedseed, rapid draws new cases in each run, and an unchanged commit can fail.
# The seeded breaks run only at night, so this step reports a patch that no longer applies.
step_seeds() {
  local patch
  locked need_clone
  for patch in scripts/seeded_breaks/*.patch; do
    git apply --check "$patch" || { echo "$patch does not apply: update it" >&2; return 1; }
  done
  go list -tags system,long -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' ./... |
    awk '/pgregory.net\/rapid/ && !/internal\/fixedseed/ { print "the tests of " $1 " must import internal/fixedseed"; bad = 1 }
      END { exit bad }'
}

# A release needs the license of every module.
step_licenses() { scripts/licenses.sh >/dev/null; }

step_layout() { scripts/layout.sh; }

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
  locked need_clone
  locked need_protoc
  local trees status=0
  trees=$(mktemp -d)
  mkdir "$trees/committed" "$trees/generated"
  own_files '*.pb.go' | xargs cp --parents --target-directory="$trees/committed"
  scripts/generate.sh "$trees/generated"
  diff --recursive --brief --ignore-matching-lines='^//.*protoc *v' "$trees/committed" "$trees/generated" >&2 || status=1
  go run ./scripts/settings -check || status=1
  rm -rf "$trees"
  ((status == 0)) || echo "the generated code is out of date: run scripts/generate.sh and commit the result" >&2
  return "$status"
}
