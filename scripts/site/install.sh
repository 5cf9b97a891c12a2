#!/usr/bin/env bash
# Installs the site's generators into a virtual environment that all clones share, and prints its path.
set -euo pipefail
cd "$(dirname "$0")"
# shellcheck source=scripts/check/environment.sh
source ../check/environment.sh

key=$({ python3 -VV && command -v python3 && cat requirements.txt npm-packages.txt install.sh; } | cksum)
tools=$CHECK_CACHE/site/${key// /-}
mkdir -p "$tools"
exec 9<"$CHECK_CACHE/site"
flock 9
if [[ ! -e $tools/installed ]]; then
  python3 -m venv --clear "$tools"
  "$tools/bin/pip" install --quiet --disable-pip-version-check --no-compile --no-deps \
    --requirement requirements.txt
  "$tools/bin/pip" check # fails if a dependency has no pin
  mkdir "$tools/npm"
  grep '^[^#]' npm-packages.txt | (cd "$tools/npm" && xargs npm pack --loglevel error >/dev/null)
  # TypeDoc cannot use TypeScript 7 yet.
  npm install --prefix "$tools" --ignore-scripts --no-audit --no-fund --loglevel error "$tools"/npm/typedoc-*.tgz typescript@6.0.3
  touch "$tools/installed"
fi >&2
echo "$tools"
