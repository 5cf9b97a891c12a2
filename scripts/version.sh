#!/usr/bin/env bash
# Reads the version from internal/version/version.go. The tests of that package fail if a copy differs.
#
#   scripts/version.sh            prints the version
#   scripts/version.sh --write    writes it into the files that need a copy
set -euo pipefail
cd "$(dirname "$0")/.."

form='[0-9]+\.[0-9]+\.[0-9]+(-(alpha|beta|rc)\.[0-9]+)?' # Python has no other kinds of prerelease
version=$(sed -n 's/^const Number = "\(.*\)"$/\1/p' internal/version/version.go)
if [[ ! $version =~ ^$form$ ]]; then
  echo "internal/version/version.go has the version \"$version\": use a form such as 1.2.3, 1.2.3-alpha.1," \
    "1.2.3-beta.1 or 1.2.3-rc.1" >&2
  exit 1
fi
case $* in
  '') echo "$version" && exit ;;
  --write) ;;
  *) echo "usage: scripts/version.sh [--write]" >&2 && exit 2 ;;
esac
python_version=$(sed 's/-alpha\./a/; s/-beta\./b/; s/-rc\./rc/' <<<"$version")

# Applies a sed program to a file. Linux and macOS have different flags for editing in place.
edit() {
  local text
  text=$(sed -E "$2" "$1")
  printf '%s\n' "$text" >"$1"
}

for file in package.json sdk/typescript/package.json sdk/typescript/package-lock.json; do
  edit "$file" "/\"name\": \"fastqueue\"/,/\"version\"/ s/$form/$version/"
done
edit sdk/typescript/src/version.ts "/^export/ s/\".*\"/\"$version\"/"
edit sdk/python/src/fastqueue/_version.py "/^__version__/ s/\".*\"/\"$python_version\"/"
edit deploy/helm/fastqueue/Chart.yaml "/^(version|appVersion):/ s/$form/$version/"
edit deploy/kubernetes.yaml "s/(fastqueue:v)$form/\\1$version/"
edit sdk/java/pom.xml "/<revision>/ s/$form/$version/"
edit docs/java.md "/<artifactId>fastqueue-/,/<version>/ s/$form/$version/"
edit docs/install.md "s/(fastqueue[-:]v?|chart-|client-|starter-|amd64-|version )$form/\\1$version/g
  s/(fastqueue(_server)?)-[^ ]*-py3/\\1-$python_version-py3/"
