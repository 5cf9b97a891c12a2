#!/usr/bin/env bash
# Generates the documentation of the four libraries from their doc comments, each with its language's usual tool.
# The Javadoc comes from the jars of the release.
#
#   scripts/site/libraries.sh JAR_DIRECTORY NEW_DIRECTORY
set -euo pipefail
jars=$(realpath "$1")
out=$(realpath "$2")
cd "$(dirname "$0")/../.."
tools=$(scripts/site/install.sh)
version=$(scripts/version.sh)
mkdir -p "$out/Go"

# pdoc warns of each key that a TypedDict inherits.
PYTHONPATH=sdk/python/src "$tools/bin/python" -B -W "ignore:Cannot determine where" -m pdoc --no-show-source --no-search \
  --output-directory "$out/Python" fastqueue fastqueue.testing

sdk/typescript/check.sh install
(cd sdk/typescript && "$tools/node_modules/.bin/typedoc" --logLevel Error --disableSources --excludeInternal \
  --readme none --out "$out/TypeScript" src/index.ts src/testing.ts)

for package in client/app client client/clienttest; do
  scripts/go.sh doc -all "./$package"
done >"$out/Go/index.txt"

"$tools/bin/python" -m zipfile --extract "$jars/fastqueue-client-$version-javadoc.jar" "$out/Java"
"$tools/bin/python" -m zipfile --extract "$jars/fastqueue-spring-boot-starter-$version-javadoc.jar" "$out/Spring"
