# shellcheck shell=bash
# Runs steps concurrently, and reports their results.

# Prints the directory for the output and the result of a step.
step_directory() { echo "$CHECK_LOGS/${1//\//-}"; }

# Bash ignores "set -e" inside "if" and "||", so a step runs in its own subshell.
call_step() {
  (set -e; "step_$1" "$2") </dev/null 2>&1
}

# Runs NAME or NAME:ARGUMENT. Each line of the output appears immediately, after the step's name.
run_step() {
  local name argument dir status
  IFS=: read -r name argument <<<"$1"
  dir=$(step_directory "$1")
  echo "==> $1"
  set +e
  local TIMEFORMAT='%0R s (CPU: %0U s user, %0S s system)'
  { time call_step "$name" "$argument"; } 2>"$dir/time" |
    tee "$dir/output" | while IFS= read -r line || [[ -n $line ]]; do echo "[$1] $line"; done
  status=${PIPESTATUS[0]}
  set -e
  if ((status == 0)); then
    touch "$dir/passed"
    echo "==> $1 passed in $(<"$dir/time")"
  else
    echo "==> $1 FAILED after $(<"$dir/time")"
  fi
}

# Runs in turn those steps that no other process has taken. A failure does not stop later steps.
take_steps() {
  local step
  for step in "$@"; do
    if mkdir "$(step_directory "$step")" 2>/dev/null; then run_step "$step"; fi
  done
}

# Usage: take_concurrently PROCESSES STEP...
# Unlike "&", a pipeline ends on Ctrl-C. Descriptor 3 is the standard output of the script.
take_concurrently() {
  (($1 > 0)) || return 0
  { take_steps "${@:2}" >&3; } | take_concurrently $(($1 - 1)) "${@:2}"
}

# The static steps have no time limits, so they can use the CPU time that the tests leave.
take_in_background() {
  (($# > 0)) || return 0
  renice -n 10 -p "$BASHPID" >/dev/null || true
  take_steps "$@"
}

# A step can have a function that fills its caches while the step "test" runs. The step itself
# repeats that work, and reports any error.
warm_up() {
  local step
  for step in "$@"; do
    [[ $(type -t "warm_$step") != function ]] || ("warm_$step") </dev/null &>/dev/null || true
  done
}

# Concurrent Go commands do not share their work, so the program is compiled before the steps.
prepare() { (($# == 1)) || (tune_go_tools && go run -exec true ./cmd/fastqueue); }

print_slowest_tests() {
  compgen -G "$CHECK_LOGS/*.tests" >/dev/null || return 0
  echo "==> the slowest system tests:"
  sed -nE 's/^(PASS|FAIL) (\S*\.Test\S*) \(([0-9]+)\.[0-9]+s\)$/\3 \2/p' "$CHECK_LOGS"/*.tests |
    sort --numeric-sort --reverse |
    awk '{ test = $2; sub(/.*\.Test/, "", test); sub("/.*", "", test) }
      !seen[test]++ && ++printed <= 10 { printf "%6d s  %s\n", $1, $2 }'
}

# Prints the beginning of the first failures of Go tests in the output of some steps. They can be
# far from its end, and many services show only the last lines of a run.
print_failed_tests() {
  local step
  for step in "$@"; do
    grep --text --no-messages -A 4 -E '^ *--- FAIL|^(panic|fatal error): |^FAIL\s+\S' "$(step_directory "$step")/output" || true
  done | awk '!/^(ok|\?) |^--$/ && ++printed <= 18 { print substr($0, 1, 200) }'
}

# A step without a result has failed, too. Its process may have been killed.
report() {
  local step dir failed=()
  print_slowest_tests
  for step in "$@"; do
    dir=$(step_directory "$step")
    [[ ! -e $dir/passed ]] || continue
    failed+=("$step")
    if (($# > 1)); then
      echo "==> the last lines of $step:"
      tail -n 30 "$dir/output" || true
    fi
  done
  print_failed_tests "${failed[@]}"
  print_seed
  ((${#failed[@]} == 0)) || { echo "==> these steps failed: ${failed[*]}" >&2; return 1; }
  echo "==> $# steps passed in $SECONDS s"
}

choose_seed() {
  [[ ${CHECK_SEED:=1} != new ]] || CHECK_SEED=$((2 + RANDOM * 32768 + RANDOM))
  [[ $CHECK_SEED =~ ^[1-9][0-9]{0,17}$ ]] || usage_error 'CHECK_SEED must be a number from 1, or "new"'
  # With another seed, 100 random programs may lack one of the situations that their test requires.
  ((CHECK_SEED == 1)) || CHECK_FULL=1
  export RAPID_SEED=$CHECK_SEED
  print_seed
}

print_seed() { ((CHECK_SEED == 1)) || echo "==> to repeat this run, set CHECK_SEED=$CHECK_SEED"; }

run_steps() {
  local step exclusive=() heavy=() waiting=() foreground=() background=()
  [[ ${CHECK_STEPS:=2} =~ ^[1-9][0-9]*$ ]] || usage_error "CHECK_STEPS must be a number from 1"
  [[ ${CHECK_FULL:-0} == [01] ]] || usage_error "CHECK_FULL must be 0 or 1"
  if [[ -z ${CHECK_LOGS:-} ]]; then
    CHECK_LOGS=$(mktemp -d)
    trap 'rm -rf "$CHECK_LOGS"' EXIT
  fi
  mkdir -p "$CHECK_LOGS"
  [[ -z $(ls "$CHECK_LOGS") ]] || usage_error "CHECK_LOGS must name an empty directory"
  for step in "$@"; do
    # shellcheck disable=SC2154 # from check.sh
    if [[ " ${static_steps[*]} " == *" $step "* ]]; then
      background+=("$step")
    elif [[ " ${exclusive_steps[*]} " == *" ${step%%:*} "* ]]; then
      exclusive+=("$step")
    elif [[ " ${heavy_steps[*]} " == *" $step "* ]]; then
      heavy+=("$step")
    elif [[ " ${waiting_steps[*]} " == *" $step "* && $CHECK_STEPS != 1 ]]; then
      waiting+=("$step")
    else
      foreground+=("$step")
    fi
  done
  choose_seed
  prepare "$@"
  {
    {
      take_in_background "${background[@]}" >&3
      [[ " $* " != *" test "* ]] || warm_up "$@"
    } | {
      take_steps "${exclusive[@]}"
      { take_steps "${waiting[@]}" >&3; } | {
        take_steps "${heavy[@]}"
        take_concurrently "$CHECK_STEPS" "${foreground[@]}" "${waiting[@]}" "${background[@]}"
      }
    }
  } 3>&1
  report "$@"
}
