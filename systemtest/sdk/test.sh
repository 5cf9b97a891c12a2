#!/usr/bin/env bash
# Runs the AWS SDKs against three nodes behind HAProxy. Each client uses every action, and the leader dies in the middle.
#
#   systemtest/sdk/test.sh                 all clients
#   systemtest/sdk/test.sh python node     only these
#
# SDKs:       python, python_query (an old version that speaks the query protocol), node, go, go_v1, java, cli.
#             They also run their examples in docs/sqs.md.
# Frameworks: sqs_consumer, spring, celery.
# On request: speed compares the SQS API with the v1 API, and terraform needs Terraform or OpenTofu.
set -euo pipefail
cd "$(dirname "$0")/../.."
source systemtest/sdk/nodes.sh

clients=("$@")
((${#clients[@]} > 0)) || clients=(python python_query node go go_v1 java cli sqs_consumer spring celery)
drain_time=5s # the default, so that HAProxy notices a node that stops

start_proxy() {
  sed -e 's/bind :9080/bind 127.0.0.1:19080/' -e 's/maxconn 64000/maxconn 1000/' -e 's/ n1:9080/ 127.0.0.1:19480/' \
    -e 's/ n2:9080/ 127.0.0.1:19580/' -e 's/ n3:9080/ 127.0.0.1:19680/' deploy/haproxy.cfg >"$work/haproxy.cfg"
  haproxy -db -f "$work/haproxy.cfg" >"$work/haproxy.log" 2>&1 &
  proxy=$!
  trap 'kill "$proxy" 2>/dev/null || true; stop_nodes KILL; rm -rf "$work"' EXIT
}

create_key() { # sets the credentials of all clients
  local login key
  login=$(curl --silent --fail --json "{\"username\":\"admin\",\"password\":\"$FASTQUEUE_ADMIN_PASSWORD\"}" http://127.0.0.1:19480/v1/auth/login)
  key=$(curl --silent --fail --oauth2-bearer "$(field access_token <<<"$login")" \
    --json '{"name":"sdk tests","can":["manage *"],"sqs":true}' http://127.0.0.1:19480/v1/auth/api-keys)
  AWS_ACCESS_KEY_ID=$(field access_key_id <<<"$key")
  AWS_SECRET_ACCESS_KEY=$(field secret_access_key <<<"$key")
  FASTQUEUE_API_KEY=$(field key <<<"$key")
  export FASTQUEUE_API_KEY AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_REGION=eu-central-1 AWS_DEFAULT_REGION=eu-central-1 SQS_ENDPOINT=http://127.0.0.1:19080
  export AWS_EC2_METADATA_DISABLED=true
}

field() { sed --regexp-extended "s/.*\"$1\":\"([^\"]*)\".*/\1/"; }

# A client asks for a fault by creating a file. The file is removed when the fault is over.
inject_faults() { # process ID of the client
  while kill -0 "$1" 2>/dev/null; do
    if [[ -e $KILL_LEADER ]]; then
      kill_leader
      rm "$KILL_LEADER"
    elif [[ -e $RESTART_NODES ]]; then
      restart_nodes
      rm "$RESTART_NODES"
    fi
    sleep 0.05
  done
}

restart_nodes() {
  local i
  for i in 0 1 2; do
    kill -TERM "${pids[i]}"
    wait "${pids[i]}"
    start_node wal $((i + 4))
    pids[i]=$!
    wait_ready
    echo "    restarted node$((i + 4))"
  done
}

kill_leader() { # and starts it again
  local i leader
  leader=$(leader_url)
  i=$((${leader:19:1} - 4))
  kill -KILL "${pids[i]}"
  wait "${pids[i]}" 2>/dev/null || true
  echo "    killed the leader $leader"
  start_node wal $((i + 4))
  pids[i]=$!
}

use_python() { # packages
  python3 -m venv "$work/venv-$QUEUE_PREFIX"
  PATH=$work/venv-$QUEUE_PREFIX/bin:$PATH
  pip install --quiet --disable-pip-version-check --no-compile "$@"
}

use_copy() { # of a folder next to this script
  cp -r "systemtest/sdk/$1" "$work"
  cd "$work/$1"
}

use_node() {
  use_copy node
  [[ -d node_modules ]] || npm install --silent --no-audit --no-fund --no-package-lock
}

run_java() { mvn --quiet --batch-mode compile exec:java -Dexec.mainClass="$1"; }

guide=$PWD/docs/sqs.md
example() { # prints the code block of the guide that contains a text
  awk -v text="$1" '/^```/ { if (open && index(block, text)) printf "%s", block; open = !open; block = ""; next } { block = block $0 "\n" }' "$guide" |
    sed 's/127.0.0.1:9080/127.0.0.1:19080/'
}

prints_the_order() { # runs an example
  [[ $("$@") == *"order 17"* ]] || { echo "the example in docs/sqs.md did not print its message" >&2; return 1; }
}

run_client() {
  case $1 in
    python)
      use_python boto3==1.45.15
      prints_the_order python -c "$(example 'import boto3')"
      python systemtest/sdk/python/client.py
      ;;
    python_query)
      use_python boto3==1.28.50
      python systemtest/sdk/python/client.py
      ;;
    celery)
      use_python 'celery[sqs]==5.7.0'
      use_copy python
      example 'import Celery' >shop.py
      python celery_tasks.py
      ;;
    node)
      use_node
      example '@aws-sdk' >example.mjs
      prints_the_order node example.mjs
      node client.mjs
      ;;
    sqs_consumer)
      use_node
      node consumer.mjs
      ;;
    go)
      use_copy go
      example 'package main' >example.go
      prints_the_order go run example.go
      go run ./v2
      ;;
    go_v1) go -C systemtest/sdk/go run ./v1 ;;
    speed) go -C systemtest/sdk/go run ./speed 127.0.0.1:19480 127.0.0.1:19580 127.0.0.1:19680 ;;
    java)
      use_copy java
      example 'class Example' >src/main/java/Example.java
      prints_the_order run_java Example
      run_java Client
      ;;
    spring)
      use_copy spring
      run_java shop.Listener
      ;;
    cli)
      use_python awscli==1.46.3
      prints_the_order bash -ec "$(example 'aws sqs')"
      bash systemtest/sdk/cli.sh
      ;;
    terraform)
      local program
      program=$(command -v terraform || command -v tofu)
      mkdir "$work/terraform" && cd "$work/terraform"
      example 'provider "aws"' >main.tf
      "$program" init
      "$program" apply -auto-approve
      "$program" plan -detailed-exitcode # fails if the queues differ from the file
      "$program" destroy -auto-approve
      ;;
    *)
      echo "unknown client $1" >&2
      return 1
      ;;
  esac
}

start_nodes wal
wait_ready
start_proxy
create_key
for client in "${clients[@]}"; do
  echo "==> $client"
  export QUEUE_PREFIX=$client KILL_LEADER=$work/kill-$client RESTART_NODES=$work/restart-$client
  run_client "$client" &
  running=$!
  inject_faults "$running"
  wait "$running"
  wait_ready
  echo "    after $SECONDS s"
done
echo "all clients passed"
