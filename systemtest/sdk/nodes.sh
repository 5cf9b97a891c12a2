# Starts three nodes of this checkout for test.sh. They store their data in $work and stop with the script.

work=$(mktemp -d)
pids=()

stop_nodes() { # signal: TERM by default
  ((${#pids[@]} == 0)) || kill "-${1:-TERM}" "${pids[@]}" 2>/dev/null || true
  wait "${pids[@]}" 2>/dev/null || true
  pids=()
}
trap 'stop_nodes; rm -rf "$work"' EXIT

scripts/go.sh run -exec 'cp -f' ./cmd/fastqueue "$work/fastqueue"
FASTQUEUE_JOIN_TOKEN=$(head -c 32 /dev/urandom | base64)
FASTQUEUE_ADMIN_PASSWORD=$(head -c 18 /dev/urandom | base64)
export FASTQUEUE_JOIN_TOKEN FASTQUEUE_ADMIN_PASSWORD

start_node() { # log store, number
  "$work/fastqueue" serve --node-name "node$2" --data-dir "$work/$1-$2" --http-addr "127.0.0.1:19${2}80" --cluster-addr "127.0.0.1:19${2}81" \
    --peers 127.0.0.1:19481,127.0.0.1:19581,127.0.0.1:19681 --log-store "$1" --log-level error --drain-time "${drain_time:-0s}" >/dev/null 2>>"$work/log" &
}

start_nodes() { # log store
  local i
  for i in 4 5 6; do
    start_node "$1" "$i"
    pids+=($!)
  done
}

wait_ready() { # waits for all three nodes
  local i try
  for i in 4 5 6; do
    for try in {1..2400}; do
      ! curl --silent --fail "http://127.0.0.1:19${i}80/readyz" >/dev/null || break
      if ((try == 2400)); then
        echo "node$i is not ready after two minutes; last log messages:" >&2
        tail "$work/log" >&2
        return 1
      fi
      sleep 0.05
    done
  done
}

leader_url() { # prints the URL of the leader
  local i
  for i in 4 5 6; do
    if [[ $(curl --silent "http://127.0.0.1:19${i}80/metrics") == *$'\nfastqueue_raft_is_leader 1'* ]]; then
      echo "http://127.0.0.1:19${i}80"
      return
    fi
  done
  echo "the cluster has no leader" >&2
  return 1
}
