#!/usr/bin/env bash
# Runs the checks.
#
#   scripts/check.sh                    the quick steps
#   scripts/check.sh slow               the slow steps; some need root
#   scripts/check.sh all                both
#   scripts/check.sh nightly            both in full size, and the nightly steps
#   scripts/check.sh changed [COMMIT]   the steps that the changes since a commit need
#   scripts/check.sh vet race           only these two steps
#   scripts/check.sh contract:java      one step, for one library
#   scripts/check.sh --list ...         prints the steps instead of running them
#
# CHECK_INSTALL=1 installs missing programs on Debian and Ubuntu. Otherwise a step only names them.
# CHECK_STEPS (2) steps with tests run concurrently, and CHECK_TESTS (3) system tests in each.
# Raise both on a larger machine.
# CHECK_LOGS names an empty directory that keeps the output of each step.
# CHECK_SEED (1) selects the cases of the random tests. "new" draws a seed, and prints it.
# CHECK_FULL=1 runs 1,000 random programs and 1,000 orders instead of 100 and 200. "nightly" and
# any seed but 1 imply it.
#
# Each line of output appears immediately, after the name of its step. A run ends with the slowest
# system tests and the failures.
#
# The steps test, python, typescript and java must work without Git, and use only what macOS has: Bash 3.2
# and the BSD tools. The other steps can rely on Linux.
set -euo pipefail
((BASH_VERSINFO[0] >= 5)) || set +u # older versions can take an empty array for an unset variable
cd "$(dirname "$0")/.."
command -v go >/dev/null || { echo "install Go first: https://go.dev/doc/install" >&2; exit 1; }
unset "${!FASTQUEUE_@}" # The tests start their own nodes, and must not see the export line of "fastqueue dev".
# The step "test" runs the README's command as a user does, without the build settings of a release.
plain_settings=("GOFLAGS=${GOFLAGS:-}" "CGO_ENABLED=${CGO_ENABLED:-}")
source scripts/check/environment.sh
source scripts/check/install.sh
source scripts/check/static.sh
source scripts/check/go.sh
source scripts/check/libraries.sh
source scripts/check/system.sh
source scripts/check/containers.sh
source scripts/check/changed.sh
source scripts/check/run.sh

# Steps start in this order. Long ones come first, so that none is left to run alone at the end.
static_steps=(gofmt shellcheck imports seeds layout determinism generated licenses vet staticcheck)
quick_steps=("${static_steps[@]}" test long system race java python typescript)
slow_steps=(alone containers java_heap race_slow contract compatibility system_slow libraries java_slow deploy
  kubelet kubernetes machines arm64 sdk release spring console site relay django frameworks manual
  seeded_bugs model)
# These run only at night or by name: airflow installs some 150 packages, fuzzing has no seed,
# macos compiles everything again, soak takes 45 minutes,
# and seeded_breaks builds a program for each of its patches.
nightly_steps=(airflow fuzz macos soak seeded_breaks)

# These steps keep all CPUs busy, and their nodes have real timeouts. So they run first and in turn,
# and only the static steps run at the same time, with a low priority. soak is here because it
# compares latencies.
exclusive_steps=(alone containers java_heap test long soak)

# These come next, in turn, because they leave room only for a waiting step.
heavy_steps=(race race_slow contract kubelet)

# These steps mostly wait. One of them runs in addition to the others.
waiting_steps=(java java_slow sdk relay django manual)

usage_error() {
  echo "$1" >&2
  exit 2
}

check_step() {
  local name=${1%%:*} argument=${1#*:}
  [[ $(type -t "step_$name") == function ]] ||
    usage_error "unknown step \"$1\"; use slow, all, nightly, changed or some of: ${quick_steps[*]} ${slow_steps[*]} ${nightly_steps[*]}"
  case $1 in
    fuzz:?*) ;;
    system:* | contract:* | compatibility:* | libraries:*)
      [[ " ${libraries[*]} " == *" $argument "* ]] ||
        usage_error "$1: the libraries are go, python, typescript and java"
      ;;
    *:*) usage_error "$1: the step $name takes no argument" ;;
  esac
}

# Prints steps in the order of the lists. "contract" includes "contract:java", so that is left out.
in_order() {
  local name
  for name in "${slow_steps[@]}" "${quick_steps[@]}" "${nightly_steps[@]}" documents links; do
    if [[ " $* " == *" $name "* ]]; then
      echo "$name"
    else
      printf '%s\n' "$@" | sed -n "/^$name:/p" | sort -u
    fi
  done
}

main() {
  local action=run_steps wanted=() steps=() word
  if [[ ${1:-} == --list ]]; then
    action='echo'
    shift
  fi
  wanted=("${@:-quick}")
  if [[ ${1:-} == changed ]]; then
    (($# <= 2)) || usage_error "usage: scripts/check.sh changed [COMMIT]"
    locked need_clone >&2
    word=$(changed_steps "${2:-}")
    read -ra wanted <<<"$word"
  fi
  for word in "${wanted[@]}"; do
    case $word in
      static) steps+=("${static_steps[@]}") ;;
      quick) steps+=("${quick_steps[@]}") ;;
      slow) steps+=("${slow_steps[@]}") ;;
      all) steps+=("${quick_steps[@]}" "${slow_steps[@]}") ;;
      nightly)
        steps+=("${quick_steps[@]}" "${slow_steps[@]}" "${nightly_steps[@]}")
        export CHECK_FULL=1
        ;;
      *) check_step "$word" && steps+=("$word") ;;
    esac
  done
  read -ra steps <<<"$(in_order "${steps[@]}" | tr '\n' ' ')"
  "$action" "${steps[@]}"
}

main "$@"
