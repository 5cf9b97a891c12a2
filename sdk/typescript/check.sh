#!/bin/sh
# Installs the pinned tools and builds dist/. Without the argument "install", it then runs the linter and the tests.
set -eu
cd "$(dirname "$0")"
PATH=$PWD/node_modules/.bin:$PATH
# shellcheck source=scripts/check/environment.sh
. ../../scripts/check/environment.sh

# Several steps of scripts/check.sh can run this script concurrently, and only one may install.
exec 9<check.sh
lock_descriptor 9
# @opentelemetry/api stays at 1.9, because @opentelemetry/sdk-trace-node does not accept 1.10 yet.
if ! cmp -s package-lock.json node_modules/.installed; then
  npm ci --prefer-offline --ignore-scripts --no-audit --no-fund --loglevel error
  cp package-lock.json node_modules/.installed
fi

# The build is also the type check.
sources=$(find src build-commonjs.mjs tsconfig.json package-lock.json -type f -exec cksum {} + | sort | cksum)
if [ ! -f dist/index.js ] || [ "$sources" != "$(cat node_modules/.built 2>/dev/null)" ]; then
  rm -rf dist node_modules/.built
  tsc
  node build-commonjs.mjs
  echo "$sources" >node_modules/.built
fi
exec 9<&-
[ "${1:-}" != install ] || exit 0

biome ci --error-on-warnings .
# The declarations must be complete without the parts that are marked @internal.
tsc --ignoreConfig --noEmit --strict --skipDefaultLibCheck --module nodenext --lib es2023,webworker --typeRoots none dist/index.d.ts dist/testing.d.ts
bin=$(mktemp -d)
trap 'rm -rf "$bin"' EXIT
# Unlike "go build", "go run" caches the linked program.
go -C ../.. run -exec 'cp -f' ./cmd/fastqueue "$bin/fastqueue"
PATH=$bin:$PATH vitest run "$@"
