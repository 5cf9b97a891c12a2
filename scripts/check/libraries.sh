# shellcheck shell=bash
# The steps that run the own checks of the libraries for Python, TypeScript and Java.

# The next two steps run the linter, the type checker and the quick tests of a library. They also check the programs in these folders.
library_users=(systemtest/{bench,compatibility,libraries,soak}/testdata scripts/compare/libraries{,/apps} docs/examples/shop)

step_python() {
  locked need_python
  locked need openssl # for the certificates of the tests
  sdk/python/check.sh
  export PATH=$PWD/sdk/python/.venv/bin:$PATH MYPY_CACHE_DIR=$PWD/sdk/python/.mypy_cache
  for folder in "${library_users[@]}"; do
    (cd "$folder" && ruff check && ruff format --check && mypy --strict ./*.py) || return
  done
  local script=$PWD/scripts/release_server.py
  (cd sdk/python && ruff check "$script" && ruff format --check "$script" && mypy "$script")
}

warm_python() { sdk/python/check.sh install && cd sdk/python && .venv/bin/mypy; }
warm_typescript() { sdk/typescript/check.sh install; }

# Usage: test_installed_python FOLDER [ARGUMENT OF PIP...]
# Runs a folder of tests. The library is installed as users install it.
test_installed_python() {
  local venv
  locked need_python
  venv=$(mktemp -d)
  # shellcheck disable=SC2064 # the variable is local
  trap "rm -rf '$venv'" EXIT # of the subshell of this step
  python3 -m venv "$venv"
  "$venv/bin/pip" install --quiet --disable-pip-version-check --constraint sdk/python/requirements-dev.txt \
    './sdk/python[django]' pytest "${@:2}"
  go run -exec 'cp -f' ./cmd/fastqueue "$venv/bin/fastqueue"
  PATH=$venv/bin:$PATH pytest --quiet "sdk/python/$1"
}

# Runs the project of docs/django.md with three nodes.
step_django() { test_installed_python django_tests; }

# Runs the projects of docs/app-django.md and docs/app-fastapi.md, and restarts their PostgreSQL.
step_frameworks() {
  locked need_postgresql
  test_installed_python framework_tests --requirement sdk/python/framework_tests/requirements.txt
}

step_typescript() {
  locked need_node
  locked need openssl
  sdk/typescript/check.sh
  PATH=$PWD/sdk/typescript/node_modules/.bin:$PATH
  for folder in "${library_users[@]}"; do
    (cd "$folder" && biome ci --error-on-warnings) || return
  done
  tsc --project docs/examples
}

step_java() {
  locked need_java
  sdk/java/check.sh
}

# Runs Spring listeners with a full heap, whose garbage collections need idle CPUs.
step_java_heap() {
  locked need_java
  # Maven must accept that the client lacks this test, so it would also accept that nothing ran.
  sdk/java/check.sh heap | awk '{ print } /Tests run: .*FullHeapTest/ { ran = 1 } END { exit !ran }'
}

# Runs the other Java tests with the tag "slow", the Javadoc, and all tests of the starter with Spring Boot 3.
step_java_slow() {
  locked need_java
  locked need openssl
  locked need_postgresql
  sdk/java/check.sh slow
}
