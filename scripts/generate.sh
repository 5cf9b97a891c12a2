#!/usr/bin/env bash
# Generates the queue settings and the Go code of the protobuf files. It needs protoc and builds the
# plugins in the versions from go.mod.
#
#   scripts/generate.sh            # in this checkout
#   scripts/generate.sh /tmp/out   # only the protobuf code, in another directory
set -euo pipefail
cd "$(dirname "$0")/.."
out=${1:-.}
[[ $out != . ]] || go run ./scripts/settings
bin=$(mktemp -d)
trap 'rm -rf "$bin"' EXIT
export GOBIN=$bin PATH=$bin:$PATH
go install google.golang.org/protobuf/cmd/protoc-gen-go github.com/planetscale/vtprotobuf/cmd/protoc-gen-go-vtproto

module=module=github.com/fastqueue/fastqueue
protoc --go_out="$out" --go_opt=$module \
  fsm/fsmpb/{entry,command,message,merged,set,step,admin,level}.proto fsm/store/storepb/store.proto cluster/clusterpb/{peer,admin,append}.proto

# Code without reflection is fast but long, so only the messages of the hot paths get it.
vt() { protoc --go-vtproto_out="$out" --go-vtproto_opt=$module,features="$1" "${@:2}"; }
vt marshal+unmarshal+size fsm/fsmpb/{command,message,merged,step}.proto cluster/clusterpb/peer.proto
vt marshal+unmarshal+unmarshal_unsafe+size fsm/fsmpb/entry.proto cluster/clusterpb/append.proto
