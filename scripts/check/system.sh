# shellcheck shell=bash
# The steps that run the tests with the build tag "system". Each test belongs to one step, and
# system_slow has all tests that no other step has.

gotestsum=gotest.tools/gotestsum@v1.13.0

# Prints a pattern for the tests whose first line is a comment that begins with "Runs alone".
tests_that_run_alone() {
  grep -rh -B 1 --include '*_test.go' --exclude-dir node_modules --exclude-dir .venv \
    '^[[:space:]]// Runs alone, because' ./*/ |
    sed -n 's/^func \(TestSystem[[:alnum:]_]*\)(.*/|^\1$/p' | tr -d '\n'
}

# Tests with these names or in these folders have a step of their own.
named_step_tests='^TestSystem(Quick|Airflow|Arm64|Containers|Kubelet|Kubernetes|Machines|Relay|Sandbox|Soak|Spring|Release$)'
alone_tests="^\$$(tests_that_run_alone || true)"
own_step_names="$named_step_tests|$alone_tests"
own_step_folders=(httpd/console systemtest/{compatibility,contract,deploy,libraries,manual,producers,site})

libraries=(go python typescript java)

# A test of only one library has one of these words in its name.
library_words() {
  case $1 in
    go) echo 'Go([A-Z]|$)' ;;
    python) echo 'Python|Celery' ;;
    typescript) echo 'TypeScript|Jest' ;;
    java) echo Java ;;
  esac
}

worker_kinds() {
  case $1 in
    go) echo go,exec,post ;;
    python) echo python,asyncio,python-processes ;;
    typescript) echo typescript,typescript-processes ;;
    java) echo java ;;
  esac
}

# Usage: system_tests RUN SKIP [PATHSPEC...]
#
# Runs the tests whose names match RUN and not SKIP, with the flags in test_flags. Each test must
# report a result, so a wrong build tag or pattern cannot hide one.
test_flags=()
system_tests() {
  local files names name any_name packages log status=0
  locked need_clone
  mapfile -t files < <(git grep --untracked -l -e '^//go:build.*\bsystem\b' --and --not -e long -- "${@:3}" |
    grep '_test\.go$')
  mapfile -t names < <(sed -n 's/^func \(Test\w*\)(t .*/\1/p' "${files[@]}" </dev/null |
    grep -E "$1" | grep -Ev "$2")
  ((${#names[@]} > 0)) || { echo "no system test matches $1" >&2; return 1; }
  any_name=$(IFS='|' && echo "${names[*]}")
  mapfile -t packages < <(grep -lE "^func ($any_name)\(" "${files[@]}" | xargs dirname | sort -u)
  locked need curl
  log=$(mktemp "$CHECK_LOGS/XXXXXX.tests")
  # Unlike "go test", gotestsum prints each result when the test ends, and the output of failures.
  go run "$gotestsum" --format testname --hide-summary output --no-color -- \
    -tags "system,$RELEASE_TAGS" -vet=off -count 1 -p 1 -parallel "${CHECK_TESTS:-3}" -timeout 1h \
    -run "^($any_name)\$" "${packages[@]/#/./}" "${test_flags[@]}" 2>&1 |
    tee "$log" | grep --text --line-buffered -Ev '^PASS \S*\.Test\w*/' || status=1
  for name in "${names[@]}"; do
    grep -qE "^(PASS|FAIL|SKIP) \S*\.$name " "$log" || { echo "$name did not run" >&2; status=1; }
  done
  return "$status"
}

# Prints a pattern for the tests of all libraries but one. Without a library, it matches no test.
other_libraries() {
  local library
  printf '^$'
  for library in "${libraries[@]}"; do
    [[ -z $1 || $library == "$1" ]] || printf '|%s' "$(library_words "$library")"
  done
}

# The argument of the next four steps is a library. It leaves out the tests of the other ones.

# Real clusters with a killed leader, a drain, a restore, an upgrade and a migration, and the
# comparison with the latest release.
step_system() {
  local folders=()
  locked need_history
  locked need_protoc
  need_libraries
  [[ -z $1 ]] || folders=("${own_step_folders[@]}")
  system_tests '^TestSystemQuick' "$(other_libraries "$1")" "${folders[@]}"
}

# The contracts of producers and workers.
step_contract() {
  locked need_history
  need_libraries
  # The producers mostly wait, so both run concurrently.
  { system_tests . "$own_step_names" systemtest/producers >&2; } | worker_contract "$1"
}

worker_contract() {
  test_flags=(-seed "$CHECK_SEED")
  [[ ${CHECK_FULL:-} == 1 ]] || test_flags+=(-programs 100)
  [[ -z $1 ]] || test_flags+=(-kinds "$(worker_kinds "$1")")
  system_tests . "$own_step_names" systemtest/contract
}

# The data of every release, the programs of the latest one, and a rolling upgrade from it.
step_compatibility() {
  local run=.
  locked need_history
  locked need promtool:prometheus
  need_libraries
  [[ -z $1 ]] || run=$(library_words "$1")
  system_tests "$run" "$own_step_names" systemtest/compatibility
}

# Installs the packages of the libraries outside the checkout, and runs applications with them.
step_libraries() {
  locked need_history
  locked need redis-check-rdb:redis-tools
  need_libraries
  [[ ${CHECK_FULL:-} == 1 ]] || test_flags=(-orders 200)
  system_tests . "$own_step_names|$(other_libraries "$1")" systemtest/libraries
}

# Runs the examples of the guides.
step_manual() {
  locked need openssl haproxy jq
  need_libraries
  system_tests . "$own_step_names" systemtest/manual
}

# Runs the programs that read the files in deploy/.
step_deploy() {
  locked need_history
  locked need haproxy promtool:prometheus systemd-analyze:systemd
  need_libraries
  system_tests . "$own_step_names" systemtest/deploy
}

# Uses the console in a browser.
step_console() {
  locked need_chromium
  need_libraries
  system_tests . "$own_step_names" httpd/console
}

# Lints the generator of the manual's site, builds the site, and uses it in a browser.
step_site() {
  local tools linters=$PWD/sdk/python/.venv/bin
  locked need_chromium
  locked need_python
  locked need_node
  locked need_java
  sdk/python/check.sh install
  tools=$(scripts/site/install.sh)
  "$linters/ruff" check scripts/site
  "$linters/ruff" format --check scripts/site
  "$linters/mypy" --config-file scripts/site/mypy.ini --python-executable "$tools/bin/python" scripts/site
  system_tests . "$own_step_names" systemtest/site
}

# Floods, measurements of memory, and rolling upgrades under full load.
step_alone() {
  locked need_history
  locked need haproxy
  need_libraries
  system_tests "$alone_tests" "$named_step_tests"
}

# The compatibility tests must find each break in scripts/seeded_breaks.
step_seeded_breaks() {
  locked need_history
  locked need_python
  scripts/check_guard.sh
}

# Clusters with crashes and damaged or full disks, the command line, and the migration.
step_system_slow() {
  locked need_history
  locked need jq
  locked need_seaweedfs
  need_libraries
  system_tests . "$own_step_names" "${own_step_folders[@]/#/:!}"
}

# Installs the jars of a release in a project outside the checkout, and runs docs/java.md with JDBC and with JPA.
step_spring() {
  locked need_java
  locked need_postgresql
  system_tests '^TestSystemSpring' '^$'
}

# Gives the Helm chart and deploy/kubernetes.yaml to a real API server.
step_kubernetes() {
  locked need_history
  locked need openssl promtool:prometheus
  locked need_kubernetes
  locked need_traefik
  need_libraries
  system_tests '^TestSystemKubernetes' '^$'
}

# Follows docs/kubernetes.md under a real kubelet and containerd. This needs root.
step_kubelet() {
  locked need_history
  locked need_sandbox
  locked need buildah update-ca-certificates:ca-certificates containerd runc conntrack \
    /usr/lib/cni/bridge:containernetworking-plugins
  locked need_kubernetes
  # Each test has a Kubernetes of its own, and some requests must not fail.
  CHECK_TESTS=2 system_tests '^TestSystemKubelet' '^$'
}

# Follows docs/production.md on three networks with faults, and tests the sandbox. This needs root.
step_machines() {
  locked need_sandbox
  locked need buildah update-ca-certificates:ca-certificates
  system_tests '^TestSystem(Machines|Sandbox)' '^$'
}

# Compiles everything for arm64, and runs one node of a cluster under an emulator. This needs root.
step_arm64() {
  locked need_sandbox
  locked need qemu-aarch64:qemu-user
  system_tests '^TestSystemArm64' '^$'
}

# Runs "fastqueue relay" and docs/outbox.md with PostgreSQL, and kills the relay, the leader and the database.
# It also runs TypeScript's database libraries, and the projects of docs/app-express.md.
step_relay() {
  locked need curl
  locked need_java
  locked need_node
  locked need_postgresql
  locked need_python
  sdk/python/check.sh install
  sdk/java/check.sh classpath compile >/dev/null # A test with a time limit would otherwise run Maven.
  system_tests '^TestSystemRelay' '^$'
}

# Runs a DAG with Apache Airflow and docs/celery.md, and kills the leader.
step_airflow() {
  local pins=systemtest/libraries/testdata/airflow/requirements.txt lock
  locked need_python
  locked need_postgresql
  CHECK_AIRFLOW=$CHECK_CACHE/airflow/$({ python3 -VV && command -v python3 && cat "$pins"; } | cksum | tr ' ' -)
  export CHECK_AIRFLOW
  mkdir -p "$CHECK_AIRFLOW"
  # The test installs this checkout's library there, so other clones wait until the step ends.
  exec {lock}<"$CHECK_CACHE/airflow"
  flock "$lock"
  if [[ ! -e $CHECK_AIRFLOW/installed ]]; then
    python3 -m venv --clear "$CHECK_AIRFLOW"
    "$CHECK_AIRFLOW/bin/pip" install --quiet --disable-pip-version-check --no-compile --no-deps --requirement "$pins"
    "$CHECK_AIRFLOW/bin/pip" check # fails if a dependency has no pin
    touch "$CHECK_AIRFLOW/installed"
  fi
  system_tests '^TestSystemAirflow' '^$' {lock}<&-
}

# Checks that nodes and workers stay level under a steady load, and prints each sample.
step_soak() {
  need_libraries
  scripts/go.sh test -tags system -vet=off -count 1 -v -timeout 0 ./systemtest/soak \
    -duration "${SOAK_TIME:-45m}"
}

# Tests the AWS SDKs, and not the folder sdk.
step_sdk() {
  locked need curl haproxy node:nodejs npm
  locked need_java
  locked need_python
  systemtest/sdk/test.sh
}

# Builds a release for this platform, and installs its files in containers. This needs root.
step_release() {
  locked need_python
  locked need_node
  locked need_java
  locked need buildah crun rpm debootstrap systemd-nspawn:systemd-container update-ca-certificates:ca-certificates
  locked need_kubernetes
  go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
  system_tests '^TestSystemRelease$' '^$'
}
