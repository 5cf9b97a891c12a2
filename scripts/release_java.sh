#!/usr/bin/env bash
# Builds the jars of a release, with their POMs, sources and Javadoc, in a copy of sdk/java. scripts/release.sh calls it.
#
#   scripts/release_java.sh dist
set -euo pipefail
cd "$(dirname "$0")/.."

if (($# != 1)) || [[ ! -d $1 ]]; then
  echo "usage: scripts/release_java.sh DIRECTORY, with an existing directory" >&2
  exit 2
fi
out=$(realpath "$1")
version=$(scripts/version.sh)

copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
git ls-files -z --cached --others --exclude-standard sdk/java |
  tar --null --files-from=- --create --file=- | tar --extract --file=- --directory="$copy"

cd "$copy/sdk/java"
modules=(client spring-boot-starter)
mvn --batch-mode --quiet --activate-profiles release -Dmaven.test.skip --projects "$(IFS=, && echo "${modules[*]}")" package
for module in "${modules[@]}"; do
  name=fastqueue-$module-$version
  install --mode=644 "$module/target/$name"{,-sources,-javadoc}.jar "$out"
  install --mode=644 "$module/target/.flattened-pom.xml" "$out/$name.pom"
done
