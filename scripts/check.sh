#!/usr/bin/env bash
# Runs the checks, and installs the programs that they need on Debian and Ubuntu.
#
#   scripts/check.sh              the quick steps
#   scripts/check.sh slow         the slow steps; some need root
#   scripts/check.sh all          both
#   scripts/check.sh vet race     only these two steps
set -euo pipefail
cd "$(dirname "$0")/.."

# The first step in quotes leaves a CPU free, so the others run beside it. java_slow replaces classes that system_slow uses.
quick_steps=(gofmt shellcheck vet staticcheck imports licenses layout determinism generated test race 'model python' typescript java system)
slow_steps=(java_slow 'system_slow release fuzz console race_slow seeded_bugs spring django relay sdk kubernetes')
other_modules=(scripts/compare sdk/go/otelfastqueue) # "./..." does not include them
staticcheck=honnef.co/go/tools/cmd/staticcheck@v0.8.2

# Installs the packages of missing programs. Each argument is PROGRAM or PROGRAM:PACKAGE,PACKAGE.
need() {
  local wanted packages missing=() service sudo=()
  for wanted in "$@"; do
    IFS=, read -ra packages <<<"${wanted#*:}"
    command -v "${wanted%:*}" >/dev/null || missing+=("${packages[@]}")
  done
  ((${#missing[@]} > 0)) || return 0
  ((EUID == 0)) || sudo=(sudo)
  # apt fails while another step uses it.
  flock --close scripts "${sudo[@]}" apt-get update
  flock --close scripts "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends "${missing[@]}"
  # These packages start a server, but the tests start their own.
  for service in haproxy prometheus; do
    if [[ -d /run/systemd/system && " ${missing[*]} " == *" $service "* ]]; then
      "${sudo[@]}" systemctl disable --now "$service"
    fi
  done
}

# SeaweedFS is the S3 server of the tests. Debian has no package, so it comes from conda-forge.
need_seaweedfs() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/fastqueue/seaweedfs
  ! command -v "${SEAWEEDFS:-weed}" >/dev/null || return 0
  export SEAWEEDFS=$prefix/bin/weed
  [[ ! -x $SEAWEEDFS ]] || return 0
  command -v micromamba >/dev/null || { echo "install SeaweedFS (weed), or micromamba, which then installs it" >&2; return 1; }
  micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge seaweedfs
}

# Helm and the control plane of Kubernetes also come from conda-forge.
need_kubernetes() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/fastqueue/kubernetes
  [[ ! -d $prefix ]] || export PATH=$prefix/bin:$PATH
  ! hash helm kubectl etcd kube-apiserver kube-controller-manager 2>/dev/null || return 0
  command -v micromamba >/dev/null || { echo "install helm, etcd and the programs of Kubernetes, or micromamba, which then installs them" >&2; return 1; }
  micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge kubernetes-helm=4 kubernetes-server=1.34 kubernetes-client=1.34 etcd
  export PATH=$prefix/bin:$PATH
}

# The tests start their own PostgreSQL. Without this setting, Debian's package would create a database and start a server.
need_postgresql() {
  local sudo=() setting=/etc/postgresql-common/createcluster.d/fastqueue-check.conf
  ! command -v initdb >/dev/null && ! compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || return 0
  ((EUID == 0)) || sudo=(sudo)
  need pg_createcluster:postgresql-common
  "${sudo[@]}" mkdir -p "${setting%/*}"
  echo 'create_main_cluster = false' | "${sudo[@]}" tee "$setting" >/dev/null
  need initdb:postgresql
  "${sudo[@]}" rm "$setting"
}

need_python() {
  need python3
  python3 -c 'import ensurepip' 2>/dev/null || need python3-venv
}

need_node() {
  need node:nodejs npm
  node -e 'process.exit(parseInt(process.versions.node) < 20 ? 1 : 0)' ||
    { echo "Node.js $(node --version) is too old: install version 20 or newer from https://nodejs.org" >&2; return 1; }
}

need_java() {
  need javac:default-jdk-headless mvn:maven
  javac --release 17 --version >/dev/null 2>&1 || { echo "$(javac -version 2>&1) is too old: install a JDK of version 17 or newer" >&2; return 1; }
}

# The tests of the worker contract run a worker of each library.
need_libraries() {
  need_python
  need_node
  need_java
  sdk/python/check.sh install
  sdk/typescript/check.sh install
  sdk/java/check.sh install
}

# Lists the files that match a pattern, without those that Git ignores, such as installed packages.
own_files() { git grep --untracked --files-with-matches '' -- "$1"; }

step_gofmt() { # gofmt exits with 0 even if it lists files
  local found
  found=$(own_files '*.go' | xargs gofmt -l)
  if [[ -n $found ]]; then
    echo "run gofmt -w on these files:" >&2
    echo "$found" >&2
    return 1
  fi
}

# Checks the scripts that are newer than release 0.2.
step_shellcheck() {
  need shellcheck
  local scripts
  scripts=$(git diff --name-only --find-renames --diff-filter=A 2e21edc -- '*.sh' && git ls-files --others --exclude-standard '*.sh')
  xargs --no-run-if-empty shellcheck <<<"$scripts"
}

# The tag "system" only adds files, so these commands see all code. The slower test steps do not repeat vet.
step_vet() {
  go vet -tags system ./...
  go vet -tags faultclock ./cmd/fastqueue/node
  go vet scripts/screenshots.go
  for module in "${other_modules[@]}"; do go -C "$module" vet ./...; done
}

step_staticcheck() {
  go run "$staticcheck" -tags system ./...
  go run "$staticcheck" -tags faultclock ./cmd/fastqueue/node
  for module in "${other_modules[@]}"; do go -C "$module" run "$staticcheck" ./...; done
}

step_imports() { scripts/imports.sh; }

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
  need protoc:protobuf-compiler,libprotobuf-dev
  local trees status=0
  trees=$(mktemp -d)
  mkdir "$trees/committed" "$trees/generated"
  own_files '*.pb.go' | xargs cp --parents --target-directory="$trees/committed"
  scripts/generate.sh "$trees/generated"
  diff --recursive --brief --ignore-matching-lines='^//.*protoc *v' "$trees/committed" "$trees/generated" >&2 || status=1
  rm -rf "$trees"
  ((status == 0)) || echo "the generated code is out of date: run scripts/generate.sh and commit the result" >&2
  return "$status"
}

step_test() {
  go test ./...
  for module in "${other_modules[@]}"; do go -C "$module" test ./...; done
}

# The step "test" draws other rounds each time. These are always the same, so a failure comes from a change.
step_model() { go test -vet=off ./fsm -run '^TestStateMachineMatchesModel$' -rapid.seed 1 -rapid.nofailfile -model-time "${MODEL_TIME:-1m}" -timeout 24h; }

# Clusters need enough CPU time for their heartbeats, so as many tests run at once as there are CPUs.
race() {
  need gcc:gcc,libc6-dev
  go test -race -vet=off -parallel "$(nproc)" -timeout 30m "$@"
}

# The quick step has the packages whose goroutines share the most state, and these tests of whole clusters. The slowest starts first.
quick_race_packages=(./httpd/... ./client/... ./auth/... ./cluster/replica ./cluster/transport)
quick_race_tests='^Test(LongPolls|SendsSucceedDuringTransfer|SendContinuesWithNextLeader|RemovingMembers|BackupsIncludeConfirmedWrites|InterruptedSnapshotIsSentAgain)$'

step_race() {
  race "${quick_race_packages[@]}"
  race -run "$quick_race_tests" ./cluster
}

# The model test uses one goroutine, and the race detector would slow it down to minutes.
step_race_slow() {
  local packages
  mapfile -t packages < <(comm -23 <(go list ./cluster/... ./fsm/... | sort) <(go list "${quick_race_packages[@]}" | sort))
  race -skip "$quick_race_tests|^TestStateMachineMatchesModel\$" "${packages[@]}"
}

# The next two steps run the linter, the type checker and the quick tests of a library. They also check the programs in these folders.
library_users=(systemtest/compatibility/testdata systemtest/libraries/testdata scripts/compare/libraries docs/examples/shop)

step_python() {
  need_python
  need openssl # for the certificates of the tests
  sdk/python/check.sh
  export PATH=$PWD/sdk/python/.venv/bin:$PATH MYPY_CACHE_DIR=$PWD/sdk/python/.mypy_cache
  for folder in "${library_users[@]}"; do
    (cd "$folder" && ruff check && ruff format --check && mypy --strict ./*.py)
  done
}

# Prints a Python for Django 6. Debian 12 has none, so it can come from conda-forge.
python_for_django() {
  local python prefix=${XDG_CACHE_HOME:-$HOME/.cache}/fastqueue/python3.12
  for python in python3 python3.12 python3.13 python3.14 "$prefix/bin/python"; do
    if "$python" -c 'import ensurepip, sys; sys.exit(sys.version_info < (3, 12))' 2>/dev/null; then
      echo "$python"
      return 0
    fi
  done
  command -v micromamba >/dev/null || { echo "install Python 3.12 or newer, or micromamba, which then installs it" >&2; return 1; }
  micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge python=3.12 >&2 && echo "$prefix/bin/python"
}

# Runs the project of docs/django.md with three nodes. The library is installed as users install it.
step_django() {
  local python venv
  python=$(python_for_django)
  venv=$(mktemp -d)
  # shellcheck disable=SC2064 # the variable is local
  trap "rm -rf '$venv'" EXIT # of the subshell of this step
  "$python" -m venv "$venv"
  "$venv/bin/pip" install --quiet --disable-pip-version-check --constraint sdk/python/requirements-dev.txt \
    --requirement sdk/python/django_tests/requirements.txt './sdk/python[django]' pytest
  go run -exec 'cp -f' ./cmd/fastqueue "$venv/bin/fastqueue"
  PATH=$venv/bin:$PATH pytest --quiet sdk/python/django_tests
}

step_typescript() {
  need_node
  need openssl
  sdk/typescript/check.sh
  PATH=$PWD/sdk/typescript/node_modules/.bin:$PATH
  for folder in "${library_users[@]}"; do
    (cd "$folder" && biome ci --error-on-warnings)
  done
  tsc --project docs/examples
}

step_java() {
  need_java
  sdk/java/check.sh
}

step_java_slow() {
  need_java
  need openssl
  need_postgresql
  sdk/java/check.sh slow
}

# Installs the jars of a release in a project outside the checkout, and runs docs/spring.md with Spring Boot 3 and 4.
step_spring() {
  need_java
  need_postgresql
  system_tests '^TestSystemSpring' '^$'
}

# Runs the tests with the build tag "system" whose names match the first pattern and not the second one. Each of them must
# report a result, so a wrong build tag or pattern cannot hide a test. One package runs at a time, because each starts clusters.
system_tests() {
  local files names name packages log status=0
  mapfile -t files < <(git grep --untracked --files-with-matches '^//go:build.*\bsystem\b' -- '*_test.go')
  mapfile -t names < <(sed -n 's/^func \(Test[A-Za-z0-9_]*\)(t .*/\1/p' "${files[@]}" </dev/null | grep -E "$1" | grep -Ev "$2")
  ((${#names[@]} > 0)) || { echo "no system test matches $1" >&2; return 1; }
  mapfile -t packages < <(grep -lE "^func ($(IFS='|' && echo "${names[*]}"))\(" "${files[@]}" | xargs dirname | sort -u | sed 's|^|./|')
  log=$(mktemp)
  go test -tags system -vet=off -count 1 -p 1 -run "^($(IFS='|' && echo "${names[*]}"))\$" -timeout 1h -v "${packages[@]}" >"$log" 2>&1 || status=1
  ((status == 0)) || cat "$log"
  for name in "${names[@]}"; do
    grep -E "^--- (PASS|FAIL|SKIP): $name " "$log" || { echo "$name did not run" >&2; status=1; }
  done
  rm "$log"
  return "$status"
}

# Real clusters with a killed leader, a drain, a restore, an upgrade and a migration, and the comparison with the releases.
step_system() {
  need protoc:protobuf-compiler,libprotobuf-dev
  need_libraries
  system_tests '^TestSystemQuick' '^$'
}

# These tests also install the packages of the libraries, and run the programs that read the files in deploy/.
step_system_slow() {
  need curl haproxy promtool:prometheus systemd-analyze:systemd redis-check-rdb:redis-tools
  command -v google-chrome >/dev/null || need chromium
  need_seaweedfs
  need_libraries
  system_tests . '^TestSystem(Quick|Kubernetes|Relay|Spring|Journeys$|Release$)'
}

# Gives the Helm chart and deploy/kubernetes.yaml to a real API server, and runs their pods as processes.
step_kubernetes() {
  need openssl
  need_kubernetes
  need_libraries
  system_tests '^TestSystemKubernetes' '^$'
}

# Runs "fastqueue relay" and docs/outbox.md with PostgreSQL, and kills the relay, the leader and the database.
step_relay() {
  need_postgresql
  system_tests '^TestSystemRelay' '^$'
}

# Uses the console in a browser.
step_console() {
  command -v google-chrome >/dev/null || need chromium
  system_tests '^TestSystemJourneys$' '^$'
}

step_sdk() {
  need curl haproxy node:nodejs npm mvn:maven,default-jdk-headless
  need_python
  systemtest/sdk/test.sh
}

# Builds a release for this platform, and installs its files in containers. This needs root.
step_release() {
  need_python
  need_node
  need_java
  need buildah crun rpm debootstrap systemd-nspawn:systemd-container update-ca-certificates:ca-certificates
  need_kubernetes
  go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
  system_tests '^TestSystemRelease$' '^$'
}

# The torture test must find these three bugs. "go run ./cmd/torture seeded-bugs" tries all of them.
step_seeded_bugs() { go run ./cmd/torture seeded-bugs --any ack-before-commit retry-without-number superseded-receipt; }

# Go 1.26 can report the end of -fuzztime itself as the failure "context deadline exceeded", without an input: internal/fuzz
# compares it with the error of a context that has not ended yet. Only such a run is repeated, and the second one counts.
fuzz() {
  local output attempt
  for attempt in 1 2; do
    output=$(go test -run '^$' -fuzz "^$1\$" -fuzztime "${FUZZ_TIME:-10s}" -fuzzminimizetime 5s "$2") && attempt=passed
    tail -n 30 <<<"$output"
    [[ $attempt != passed ]] || return 0
    [[ $output == *$'\n    context deadline exceeded\nFAIL'* && $output != *'Failing input'* ]] || break
  done
  return 1
}

# "go test" only replays the known inputs of a fuzz target. This step lets each one search for new inputs.
step_fuzz() {
  local targets file target status=0
  targets=$(git grep --untracked --only-matching '^func Fuzz[A-Za-z0-9_]*' -- '*_test.go')
  while IFS=: read -r file target; do
    target=${target#func }
    echo "$target in $file"
    fuzz "$target" "./$(dirname "$file")" || status=1
  done <<<"$targets"
  return "$status"
}

run_step() {
  local began=$SECONDS status=0
  echo "==> $1"
  # Bash ignores "set -e" inside "if" and "||", so the step runs in its own subshell.
  set +e
  (set -e; "step_$1")
  status=$?
  set -e
  if ((status != 0)); then
    echo "==> $1 FAILED after $((SECONDS - began)) s" >&2
    echo "$1" >>"$results/failed"
  else
    echo "==> $1 passed in $((SECONDS - began)) s"
  fi
}

# Runs the first step, and at the same time the others in turn, with a lower priority. Unlike "&", a pipeline ends on Ctrl-C.
run_beside() {
  { run_step "$1" >"$results/output" 2>&1; } | {
    renice -n 5 -p "$BASHPID" >/dev/null || true
    for name in "${@:2}"; do run_step "$name" </dev/null; done
  }
  cat "$results/output"
}

command -v go >/dev/null || { echo "install Go first: https://go.dev/doc/install" >&2; exit 1; }
case $* in
  '') steps=("${quick_steps[@]}") ;;
  slow) steps=("${slow_steps[@]}") ;;
  all) steps=("${quick_steps[@]}" "${slow_steps[@]}") ;;
  *) steps=("$@") ;;
esac
read -ra all_names <<<"${steps[*]}"
for name in "${all_names[@]}"; do
  if [[ $(type -t "step_$name") != function ]]; then
    echo "unknown step \"$name\"; use \"slow\", \"all\" or some of: ${quick_steps[*]} ${slow_steps[*]}" >&2
    exit 2
  fi
done
need git curl
# Some steps build the released commits.
[[ $(git rev-parse --is-shallow-repository) == false ]] || git fetch --quiet --unshallow
results=$(mktemp -d)
trap 'rm -rf "$results"' EXIT
for step in "${steps[@]}"; do # a failure does not hide the results of the later steps
  read -ra group <<<"$step"
  if ((${#group[@]} > 1)); then run_beside "${group[@]}"; else run_step "$step"; fi
done
[[ ! -e $results/failed ]] || { echo "==> these steps failed: $(xargs <"$results/failed")" >&2; exit 1; }
echo "==> ${#all_names[@]} steps passed in $SECONDS s"
