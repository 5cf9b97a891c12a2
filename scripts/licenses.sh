#!/usr/bin/env bash
# Prints the license texts of Go and of all modules that are linked into a release. It fails if a license is unknown or not allowed.
set -euo pipefail
cd "$(dirname "$0")/.."

# Prints the kind of a license. The MPL is first, because it mentions the GPL.
kind() {
  local text
  text=$(tr --squeeze-repeats '[:space:]' ' ' <"$1")
  case $text in
    *"Mozilla Public License"*"2.0"*) echo MPL-2.0 ;;
    *"GENERAL PUBLIC LICENSE"*) echo GPL ;;
    *"Apache License"*"Version 2.0"*) echo Apache-2.0 ;;
    *"Permission is hereby granted, free of charge"*) echo MIT ;;
    *"Redistribution and use in source and binary forms"*) echo BSD ;;
    *"Permission to use, copy, modify, and"*"distribute this software for any purpose with or without fee"*) echo ISC ;;
    *) echo unknown ;;
  esac
}

show() { printf '==== %s ====\n\n%s\n\n' "$1" "$(<"$2")"; }

# Prints "MODULE VERSION|DIRECTORY" for each linked package and for the directories above it in its module.
directories() {
  local os module root dir
  for os in linux darwin; do
    CGO_ENABLED=0 GOOS=$os go list -tags nomsgpack -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}}|{{.Dir}}|{{$.Dir}}{{end}}{{end}}' ./cmd/fastqueue
  done | sort --unique | while IFS='|' read -r module root dir; do
    for (( ; ${#dir} >= ${#root}; )); do
      echo "$module|$dir"
      dir=${dir%/*}
    done
  done | LC_ALL=C sort --unique
}

show FastQueue LICENSE
show Go "$(go env GOROOT)/LICENSE"
show "Swagger UI, which is part of github.com/swaggest/swgui" LICENSE # it has the same license as FastQueue

failed=0
declare -A licenses=()
while IFS='|' read -r module dir; do
  licenses[$module]+=" "
  while IFS= read -r file; do
    show "$module" "$file"
    [[ ${file##*/} != [Nn][Oo][Tt][Ii][Cc][Ee]* ]] || continue # a notice belongs to a license
    licenses[$module]+=$(kind "$file")
  done < <(find "$dir" -maxdepth 1 -type f \( -iname 'license*' -o -iname 'licence*' -o -iname 'copying*' -o -iname 'notice*' \) | LC_ALL=C sort)
done < <(directories)
for module in "${!licenses[@]}"; do
  if [[ ${licenses[$module]} =~ GPL|unknown || ${licenses[$module]} != *[A-Z]* ]]; then
    echo "$module has a license that FastQueue must not link, or that scripts/licenses.sh does not know: ${licenses[$module]}" >&2
    failed=1
  fi
done
exit "$failed"
