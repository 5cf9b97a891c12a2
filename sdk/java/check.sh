#!/usr/bin/env bash
# Checks the Java libraries. It needs JDK 25 and Maven 3.10, and the tests start real nodes.
#
#   sdk/java/check.sh            formatter, static analysis and the quick tests
#   sdk/java/check.sh slow       the tests with the tag "slow", the Javadoc, and the starter with Spring Boot 3
#   sdk/java/check.sh heap       the starter's test with a full heap, whose garbage collections need idle CPUs
#   sdk/java/check.sh install    only compiles the programs that systemtest runs
#   sdk/java/check.sh classpath  compiles the starter, and prints the class path for the examples of the guides.
#                                "classpath compile" adds the optional dependencies, such as JDBC
#
# Further arguments go to Maven, such as: sdk/java/check.sh quick --projects client
set -euo pipefail
((BASH_VERSINFO[0] >= 5)) || set +u # older versions can take an empty list for an unset variable
cd "$(dirname "$0")"
# shellcheck source=scripts/check/environment.sh
source ../../scripts/check/environment.sh

# These runs are too short for the optimizing compiler.
export MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${MAVEN_OPTS:-}"
maven() {
  local line reset_color=$'\033[0m'
  mvn --batch-mode --no-transfer-progress "$@" | while IFS= read -r line; do
    line=${line//"$reset_color"/}
    [[ $line == '[INFO]'* && $line != *'Tests run'* ]] || printf '%s\n' "$line"
  done
}

# Usage: copy_into FOLDER PATH...
copy_into() { tar -cf - "${@:2}" | tar -xf - -C "$1"; }

slow_tests=(-Dgroups=slow -DexcludedGroups= -DforkCount=1)
heap_test='**/spring/FullHeapTest.java'
mode=${1:-quick}
case $mode in
  install | classpath) ;;
  quick) options=(--activate-profiles lint) ;;
  slow) options=(--activate-profiles 'release,boot3' "${slow_tests[@]}") ;;
  heap) options=("${slow_tests[@]}" -Dtest="$heap_test" -Dsurefire.failIfNoSpecifiedTests=false) ;;
  *) echo "unknown argument \"$mode\"; use quick, slow, heap, install or classpath" >&2 && exit 2 ;;
esac

# The programs are compiled in a copy, because the other modes replace classes while they run. Clones
# with the same sources share that copy.
install_programs() {
  local target=$PWD/client/target copy classes
  copy=$CHECK_CACHE/java-programs/$(find pom.xml client/pom.xml client/src -type f -exec cksum {} + | sort | cksum | tr ' ' -)
  if [[ ! -f $copy/classpath ]]; then
    find "${copy%/*}" -mindepth 1 -maxdepth 1 -mtime +7 -exec rm -rf {} +
    mkdir -p "$copy"
    copy_into "$copy" .mvn pom.xml client/pom.xml client/src
    maven --file "$copy/client/pom.xml" test-compile dependency:build-classpath \
      -Dmdep.outputFile="$copy/classpath" -DincludeArtifactIds=gson
  fi
  touch "$copy"
  # "java @programs.args CLASS" runs a class of the tests.
  classes=$copy/client/target/classes:$copy/client/target/test-classes:$(<"$copy/classpath")
  [[ $(readlink "$target/programs") != "$copy" ]] || return 0
  mkdir -p "$target"
  echo "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp \"$classes\"" >"$target/programs.args"
  rm -rf "$target/programs"
  ln -s "$copy" "$target/programs"
}

print_starter_classpath() {
  local copy file=classpath-$1 sources=(.mvn pom.xml {client,spring-boot-starter}/{pom.xml,src/main})
  copy=$CHECK_CACHE/java-programs/starter-$(find "${sources[@]}" -type f -exec cksum {} + | sort | cksum | tr ' ' -)
  if [[ ! -f $copy/spring-boot-starter/$file ]]; then
    mkdir -p "$copy"
    copy_into "$copy" "${sources[@]}"
    maven --file "$copy/pom.xml" compile dependency:build-classpath -Dmdep.outputFile="$file" -DincludeScope="$1" >&2
  fi
  touch "$copy"
  echo "$copy/spring-boot-starter/target/classes:$(<"$copy/spring-boot-starter/$file"):$(<"$copy/client/$file")"
}

run_tests() {
  bin=$(mktemp -d)
  trap 'rm -rf "$bin"' EXIT
  go -C ../.. run -exec 'cp -f' ./cmd/fastqueue "$bin/fastqueue" # unlike "go build", this caches the linked program
  [[ $mode != quick ]] || rm -rf ./*/target/classes ./*/target/test-classes # Error Prone sees only what is compiled
  PATH=$bin:$PATH maven "${options[@]}" "$@" verify
}

# Several steps of scripts/check.sh can run this script concurrently, so each build has a lock.
if [[ $mode == install ]]; then
  mkdir -p "$CHECK_CACHE/java-programs"
  { lock_descriptor 9 && install_programs; } 9<"$CHECK_CACHE/java-programs"
elif [[ $mode == classpath ]]; then
  mkdir -p "$CHECK_CACHE/java-programs"
  { lock_descriptor 9 && print_starter_classpath "${2:-runtime}"; } 9<"$CHECK_CACHE/java-programs"
else
  { lock_descriptor 9 && run_tests "${@:2}" 9<&-; } 9<pom.xml
fi
