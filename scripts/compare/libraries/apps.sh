#!/usr/bin/env bash
# Measures an application in each library: many job types, typed payloads, live output, searches and customer schedules.
# It needs what run.sh needs, a JDK and Maven. See --help for all flags.
#
#   scripts/compare/libraries/apps.sh                                   all tables, about 6 minutes
#   scripts/compare/libraries/apps.sh --rounds 1 --scale 0.1            a quick test
#   scripts/compare/libraries/apps.sh --only 'Typed.*(Python|Dramatiq)' some columns
#   scripts/compare/libraries/apps.sh --write                           also write the results to docs/benchmarks.md
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
tree=$here/../../..
built=$here/java/target/apps

# Each listener of Spring needs a method of its own. InSpring.java has the one for t0.
more_listeners() {
  echo 'class MoreListeners {'
  for type in t{1..199}; do
    echo "@com.github.fastqueue.spring.FastQueueListener(queue = \"shop.$type\", concurrency = \"10\")"
    echo "void $type(InJava.Order order) throws Exception { InJava.handle(order); }"
  done
  echo '}'
}

mkdir -p "$built"
"$tree/scripts/go.sh" -C "$here" run -exec 'cp -f' ./apps/goapp "$built/goapp" # unlike "go build", this caches the linked program
CLASSPATH=$built:$("$tree/sdk/java/check.sh" classpath)
export CLASSPATH
more_listeners >"$built/MoreListeners.java"
javac -parameters -d "$built" "$here"/apps/*.java "$built/MoreListeners.java"
PATH=$built:$PATH COMPARISON=compare_apps.py exec "$here/run.sh" "$@"
