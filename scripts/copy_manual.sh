#!/usr/bin/env bash
# Copies the manual into a directory: docs, all other Markdown, and the files that the pages link
# to. Paths stay as in the repository, because links and error messages name them.
#
#   scripts/copy_manual.sh DIRECTORY
set -euo pipefail
(($# == 1)) || { echo "usage: scripts/copy_manual.sh DIRECTORY" >&2; exit 2; }
umask 022
mkdir -p "$1"
out=$(realpath "$1")
cd "$(dirname "$0")/.."

# "docs/a.md:](../go.mod)" becomes "docs/../go.mod". A link with a colon is a URL.
link_targets() {
  git grep --no-line-number --only-matching -E '\]\([^)#: ]+[)#]' -- '*.md' |
    sed -E 's|[^/]*:\]\(||; s|.$||' | xargs -d '\n' realpath -ms --relative-to=. | sort -u
}

wanted=(docs '*.md' httpd/openapi.yaml)
while read -r target; do
  # A folder such as sdk/java comes without its source code.
  if [[ -d $target && $target != ..* ]]; then mkdir -p "$out/$target"; else wanted+=("$target"); fi
done < <(link_targets)
git ls-files -z -- "${wanted[@]}" |
  xargs -0 cp --parents --dereference --no-preserve=mode --target-directory="$out"
