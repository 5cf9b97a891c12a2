#!/bin/sh
# One job of exec_worker.sh.
read -r name action argument
exec 8>&1 >&9 # 8 takes the result
trap 'echo "told $name"; trap - TERM; kill -s TERM $$' TERM
case $action in
  block)
    trap '' TERM
    (sleep "$argument" & echo "begin $name $$ $!"; wait)
    exit
    ;;
  linger | persist) trap 'echo "told $name"; sleep "$argument"; echo "left $name"; [ "$action" = persist ]; exit $?' TERM ;;
  leave)
    exec 3<&0
    sleep 60 <&3 &
    echo "begin $name $$ $!"
    exit
    ;;
esac
printf '\nbegin %s %s\n' "$name" $$ # the worker prints a result that it cannot store, which has no line end
case $action in
  ok) ;;
  fail) echo "$argument" >&2; exit 1 ;;
  panic) echo "${missing:?}" ;;
  crash) kill -s KILL "$PPID"; sleep 60 ;;
  sleep) sleep "$argument" & wait ;;
  wait) until [ -e "$argument" ]; do sleep 0.2; done ;;
  result) printf %s "$argument" >&8 ;;
  large) head -c "$argument" /dev/zero | tr '\0' x >&8; echo ;; # the output of a job that is not kept must end its line
  binary) printf '\377' >&8; echo ;;
  report)
    n=0
    until [ -e "$argument" ]; do
      n=$((n + 1))
      echo $n >&"$FASTQUEUE_PROGRESS_FD"
      [ $((n % 50)) != 0 ] || sleep 0.05
    done
    echo last >&"$FASTQUEUE_PROGRESS_FD"
    echo "reported $name"
    sleep 600 & wait
    ;;
  output) echo "$argument" >&2 ;;
  spill) echo "$argument" >&2; exit 1 ;;
  chatter)
    n=0
    until [ -e "$argument" ]; do
      n=$((n + 1))
      echo $n >&2
      [ $((n % 5)) != 0 ] || sleep 0.05
    done
    echo last >&2
    ;;
  flood) yes "$(printf '%0341d' 0 | sed 's/0/€/g')" | head -n "$argument" >&2; echo last >&2 ;;
  linger | persist) sleep 600 & wait ;;
  *) echo "unknown action $action" >&2; exit 1 ;;
esac
