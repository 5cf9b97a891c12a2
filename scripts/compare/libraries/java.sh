#!/usr/bin/env bash
# Compares the Java library with JobRunr and with the Go client on this machine. It needs a JDK, Maven and PostgreSQL. See --help for all flags.
#
#   scripts/compare/libraries/java.sh                          all rows, about 5 minutes
#   scripts/compare/libraries/java.sh --rounds 1 --only 64     some rows
#   scripts/compare/libraries/java.sh --write                  also write the results to docs/benchmarks.md
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
tree=$here/../../..
built=$here/java/target

install() {
  [[ -d $built/venv ]] || python3 -m venv "$built/venv"
  "$built/venv/bin/pip" install --quiet --disable-pip-version-check --constraint "$here/requirements.txt" psycopg psycopg-binary redis
  "$tree/scripts/go.sh" -C "$tree" run -exec 'cp -f' ./cmd/fastqueue "$built/venv/bin/fastqueue" # unlike "go build", this caches the linked program
  "$tree/scripts/go.sh" -C "$here" run -exec 'cp -f' ./goworker "$built/venv/bin/goworker"
  "$tree/sdk/java/check.sh" install
  if [[ $here/java/pom.xml -nt $built/jars ]]; then
    rm -rf "$built/jars"
    mvn --quiet --batch-mode --file "$here/java" org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies -DoutputDirectory="$built/jars"
  fi
  javac -d "$built/classes" "$here"/java/*.java
}

export CLASSPATH="$built/classes:$tree/sdk/java/client/target/programs/client/target/classes:$built/jars/*"
postgres=$(compgen -G '/usr/lib/postgresql/*/bin' | tail -n 1 || true) # Debian keeps it out of the PATH
PATH=$built/venv/bin:${postgres:+$postgres:}$PATH
command -v initdb >/dev/null || { echo "install PostgreSQL" >&2; exit 1; }
install >&2
exec "$built/venv/bin/python" "$here/compare_java.py" "$@"
