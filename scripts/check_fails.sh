#!/usr/bin/env bash
# Shows that each step of check.sh can fail: adds a mistake to a copy of the tree and expects the step to report it.
# Run it after you change check.sh. With arguments, it tries only those cases.
set -euo pipefail
cd "$(dirname "$0")/.."

copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT

# Each case is a step and, after a colon, one of its rules. The value is a pattern for the step's error message.
cases=(gofmt shellcheck vet staticcheck imports:auth imports:raft imports:sqs imports:wire imports:command licenses layout:name layout:package layout:long layout:type layout:folder layout:raft layout:error determinism generated generated:setting test test:module long model race python:lint python:types python:test typescript:lint typescript:types typescript:test java:format java:lint java:test system system:hidden system:level system:flag system:helm kubernetes relay seeded_bugs fuzz)
declare -A expected=(
  [gofmt]='client/mistake\.go'
  [shellcheck]='mistake\.sh'
  [vet]='client/mistake\.go.*wrong type'
  [staticcheck]='client/mistake\.go.*U1000'
  [imports:auth]='auth must not import .*/client'
  [imports:raft]='fastqueue/cluster must not import github.com/hashicorp/raft'
  [imports:sqs]='httpd/console must not import .*/httpd/sqs'
  [imports:wire]='internal/wire must not import .*/internal/metrics'
  [imports:command]='fastqueue/worker must not import .*/fastqueue/node'
  [licenses]='coder/websocket .* has a license that'
  [layout:name]='fsm: no file name begins with queue'
  [layout:package]='cmd/fastqueue: [0-9]+ source lines'
  [layout:long]='fsm/mistake\.go: 701 lines'
  [layout:type]='httpd: Server has [0-9]+ methods'
  [layout:folder]='fsm: [0-9]+ source files'
  [layout:raft]='cluster/raft_mistake\.go: the first line must name raft v'
  [layout:error]='message Error must not contain text'
  [determinism]='fsm/mistake\.go'
  [generated]='run scripts/generate\.sh'
  [test]='FAIL: TestMistake'
  [generated:setting]='queue_setting_gen\.go'
  [long]='FAIL: TestMistake'
  [test:module]='FAIL: TestMistake'
  [model]='FAIL: TestStateMachineMatchesModel'
  [race]='DATA RACE'
  [python:lint]='F401.*imported but unused'
  [python:types]='mistake\.py.*Incompatible types'
  [python:test]='FAILED .*test_mistake'
  [typescript:lint]='mistake\.ts.*noDoubleEquals'
  [typescript:types]='mistake\.ts.*TS2322'
  [typescript:test]='FAIL .*mistake\.test'
  [java:format]='format violations'
  [java:lint]='Mistake\.java.*SelfAssignment'
  [java:test]='MistakeTest.*mistake'
  [system]='FAIL: TestSystemQuickMistake'
  [system:hidden]='TestSystemQuickMistake did not run'
  [system:level]='Result\.mistake is newer than'
  [system:flag]='flag --metrics-open of fastqueue serve'
  [system:helm]='replicas can be 7'
  [kubernetes]='kubernetes\.yaml is out of date'
  [relay]='the row has become 2 jobs'
  [fuzz]='FAIL: FuzzMistake'
  [seeded_bugs]='ack-before-commit.*NOT FOUND'
)

mistake_gofmt() { printf 'package client\n\nfunc  mistake() {}\n' >client/mistake.go; }
mistake_shellcheck() { printf '#!/bin/sh\ncd $1\n' >scripts/mistake.sh; }
mistake_vet() { printf 'package client\n\nimport "fmt"\n\nfunc Mistake() { fmt.Printf("%%d", "x") }\n' >client/mistake.go; }
mistake_staticcheck() { printf 'package client\n\nfunc mistake() {}\n' >client/mistake.go; }
mistake_imports:auth() { printf 'package auth\n\nimport _ "github.com/fastqueue/fastqueue/client"\n' >auth/mistake.go; }
mistake_imports:raft() { printf 'package cluster\n\nimport _ "github.com/hashicorp/raft"\n' >cluster/mistake.go; }
mistake_imports:sqs() { printf 'package console\n\nimport _ "github.com/fastqueue/fastqueue/httpd/sqs"\n' >httpd/console/mistake.go; }
mistake_imports:wire() { printf 'package wire\n\nimport _ "github.com/fastqueue/fastqueue/httpd/internal/metrics"\n' >httpd/internal/wire/mistake.go; }
mistake_imports:command() { printf 'package worker\n\nimport _ "github.com/fastqueue/fastqueue/cmd/fastqueue/node"\n' >cmd/fastqueue/worker/mistake.go; }
cases+=(imports:client_test imports:client_module)
expected[imports:client_test]='client/mistake_test\.go must not import .*/httpd'
mistake_imports:client_test() { printf 'package client_test\n\nimport _ "github.com/fastqueue/fastqueue/httpd"\n' >client/mistake_test.go; }
expected[imports:client_module]='rawframe/mistake_test\.go must not import google.golang.org/protobuf'
mistake_imports:client_module() { printf '//go:build system\n\npackage rawframe\n\nimport _ "google.golang.org/protobuf/proto"\n' >internal/rawframe/mistake_test.go; }
mistake_licenses() { sed -i '/echo ISC/d' scripts/licenses.sh; }
mistake_layout:name() { rm fsm/queue*.go; }
mistake_layout:package() { for name in one two; do { echo 'package main'; seq --format='// %g' 399; } >"cmd/fastqueue/$name.go"; done; }
mistake_layout:long() { { echo 'package fsm'; seq --format='// %g' 700; } >fsm/mistake.go; }
mistake_layout:type() { seq --format='func (s *Server) mistake%g() {}' 60 >httpd/mistake.go; }
mistake_layout:folder() { touch fsm/mistake{1..140}.go; }
mistake_layout:raft() { { echo '// Works around a bug in raft.'; seq --format='// %g' 50; } >cluster/raft_mistake.go; }
mistake_layout:error() { sed -i 's/^message Error {/&\n  string detail = 9;/' fsm/fsmpb/*.proto; }
mistake_determinism() { printf 'package fsm\n\nimport "time"\n\nfunc Mistake() time.Time { return time.Now() }\n' >fsm/mistake.go; }
mistake_generated() { for file in fsm/fsmpb/*.proto; do echo 'message Mistake {}' >>"$file"; break; done; }
mistake_generated:setting() { sed -i 's/The number of messages that/How many messages/' scripts/settings/settings.yaml; }
# The steps that run tests get only one test, because all others would take minutes.
delete_tests() { find . -name '*_test.go' -delete; }
mistake_test() {
  delete_tests
  printf 'package client\n\nimport "testing"\n\nfunc TestMistake(t *testing.T) { t.Error("mistake") }\n' >client/mistake_test.go
}
mistake_long() {
  mistake_test
  sed -i '1i //go:build long\n' client/mistake_test.go
}
mistake_test:module() {
  delete_tests
  printf 'package otelfastqueue\n\nimport "testing"\n\nfunc TestMistake(t *testing.T) { t.Error("mistake") }\n' >sdk/go/otelfastqueue/mistake_test.go
}
mistake_model() { sed -i 's/s.sets.sent < s.budget/s.sets.sent <= s.budget/' fsm/set_end.go; }
mistake_race() {
  delete_tests
  cat >client/mistake_test.go <<'GO'
package client

import "testing"

func TestMistake(t *testing.T) {
	n, done := 0, make(chan struct{})
	go func() {
		n++
		close(done)
	}()
	n++
	<-done
	t.Log(n)
}
GO
}
mistake_python:lint() { echo 'import os' >sdk/python/src/fastqueue/mistake.py; }
mistake_python:types() { echo 'mistake: int = "x"' >sdk/python/src/fastqueue/mistake.py; }
mistake_python:test() {
  rm -f sdk/python/tests/test_*.py
  printf 'def test_mistake():\n    raise ValueError("mistake")\n' >sdk/python/tests/test_mistake.py
}
mistake_typescript:lint() { echo 'export const mistake = (n: number) => n == 1;' >sdk/typescript/src/mistake.ts; }
mistake_typescript:types() { echo 'export const mistake: number = "x";' >sdk/typescript/src/mistake.ts; }
mistake_typescript:test() {
  rm -f sdk/typescript/test/*.test.*
  printf 'import { expect, test } from "vitest";\n\ntest("mistake", () => expect(1).toBe(2));\n' >sdk/typescript/test/mistake.test.mjs
}
java_package=java/com/github/fastqueue
mistake_java:format() { echo 'class  Mistake {}' >"sdk/java/client/src/main/$java_package/Mistake.java"; }
mistake_java:lint() {
  printf 'package com.github.fastqueue;\n\nfinal class Mistake {\n  int n;\n\n  void set() {\n    n = n;\n  }\n}\n' >"sdk/java/client/src/main/$java_package/Mistake.java"
}
mistake_java:test() {
  rm sdk/java/client/src/test/"$java_package"/*Test.java
  cat >"sdk/java/client/src/test/$java_package/MistakeTest.java" <<'JAVA'
package com.github.fastqueue;

class MistakeTest {
  @org.junit.jupiter.api.Test
  void fails() {
    throw new AssertionError("mistake");
  }
}
JAVA
}
mistake_system() {
  delete_tests
  printf '//go:build system\n\npackage client\n\nimport "testing"\n\nfunc TestSystemQuickMistake(t *testing.T) { t.Error("mistake") }\n' >client/mistake_test.go
}
mistake_system:hidden() {
  mistake_system
  sed -i 's/^\/\/go:build system$/& \&\& never/' client/mistake_test.go
  printf '//go:build system\n\npackage client\n\nimport "testing"\n\nfunc TestSystemQuickOther(t *testing.T) {}\n' >client/other_test.go
}
# Keeps one of the quick system tests.
only_system_test() { git grep -l '^func TestSystemQuick' -- '*_test.go' | xargs sed -i "/^func $1(/!s/^func TestSystemQuick/func TestSystemLeftOut/"; }
mistake_system:level() {
  only_system_test TestSystemQuickProtobufLevels
  sed -i 's/^message Result {/&\n  string mistake = 9;/' fsm/fsmpb/command.proto
}
mistake_system:flag() {
  only_system_test TestSystemQuickCommandsAndFlags
  sed -i 's/"metrics-open"/"metrics-public"/' cmd/fastqueue/node/flags.go
}
mistake_system:helm() {
  only_system_test TestSystemQuickHelmValues
  sed -i 's/\[3, 5, 7]/[3, 5]/' deploy/helm/fastqueue/values.schema.json
}
# With another hash of their names, a node finds the steps that it has saved, but not those of a release.
cases+=(system:steps)
expected[system:steps]='final step records of .*step charge: paid twice'
mistake_system:steps() {
  only_system_test TestSystemQuickDirectoryOfLatestRelease
  sed -i 's/fnv.New32a()/fnv.New32()/' fsm/internal/jobstate/step.go
}
mistake_kubernetes() {
  sed -i '/^func TestSystemKubernetesTemplates(/!s/^func TestSystemKubernetes/func TestSystemLeftOut/' systemtest/*/*_test.go
  sed -i 's/size: 20Gi/size: 30Gi/' deploy/helm/fastqueue/values.yaml
}
mistake_relay() {
  sed -i '/^func TestSystemRelayKilledBeforeDelete(/!s/^func TestSystemRelay/func TestSystemLeftOut/' systemtest/relay/*_test.go
  sed -i 's/ Key: r.id,//' cmd/fastqueue/relay/row.go
}
# Keeps one of the tests of the compatibility guard.
only_guard_test() {
  sed -i "/^func $1(/!s/^func TestSystem/func leftOut/" systemtest/compatibility/*_test.go
}
# These four rename something that the manual of the release uses. The library still compiles.
cases+=(compatibility:go compatibility:python compatibility:typescript compatibility:java)
rename_to_mistake() { git grep -lw "$1" -- "${@:2}" | xargs sed -i "s/\b$1\b/Mistake/g"; }
expected[compatibility:go]='undefined: app\.Define'
mistake_compatibility:go() {
  only_guard_test TestSystemManualInGo
  rename_to_mistake Define '*.go'
}
expected[compatibility:python]="cannot import name 'App'"
mistake_compatibility:python() {
  only_guard_test TestSystemManualInPython
  rename_to_mistake App sdk/python/src
}
expected[compatibility:typescript]="has no exported member.* 'App'"
mistake_compatibility:typescript() {
  only_guard_test TestSystemManualInTypeScript
  rename_to_mistake App sdk/typescript/{src,test}
}
expected[compatibility:java]='symbol: +class FastQueueListener'
mistake_compatibility:java() {
  only_guard_test TestSystemManualInJava
  rename_to_mistake FastQueueListener 'sdk/java/*.java'
  find sdk/java -name FastQueueListener.java -execdir mv {} Mistake.java ';'
}
cases+=(seeds links macos)
expected[seeds]='fsm/store must import internal/fixedseed'
mistake_seeds() { sed -i '/internal\/fixedseed/d' fsm/store/*_test.go; }
expected[links]='SECURITY\.md.*mistake\.md'
mistake_links() { echo '[A page](mistake.md)' >>SECURITY.md; }
expected[macos]='undefined: syscall\.Fdatasync'
mistake_macos() { printf 'package main\n\nimport "syscall"\n\nvar _ = syscall.Fdatasync\n' >cmd/fastqueue/mistake.go; }
cases+=(site)
expected[site]='SECURITY\.html: mistake\.html does not exist'
mistake_site() { mistake_links; }
# Airflow then does not know the URL scheme.
cases+=(airflow)
expected[airflow]='No such transport: fastqueue'
mistake_airflow() { sed -i '/^export CELERY_LOADER=/d' docs/celery.md; }
# The known inputs pass, so only a search finds the mistake.
mistake_fuzz() {
  delete_tests
  cat >client/mistake_test.go <<'GO'
package client

import "testing"

func FuzzMistake(f *testing.F) {
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) > 3 {
			t.Error("mistake")
		}
	})
}
GO
}
# This patch adds no bug, so the torture test cannot find one.
mistake_seeded_bugs() {
  printf 'No bug.\n\nFinds: I1\n--- a/cluster/replica/clock.go\n+++ b/cluster/replica/clock.go\n@@ -1,1 +1,2 @@\n package replica\n+// nothing\n' >scripts/seeded_bugs/ack-before-commit.patch
}

for case in "${@:-${cases[@]}}"; do
  # All cases use one path, so that they share the build cache. The clone has the history, which some steps need.
  tree=$copy/tree log=$copy/$case.log step=${case%%:*}
  git clone --quiet --no-checkout . "$tree"
  git ls-files -z --cached --others --exclude-standard | tar --null --files-from=- --create --file=- | tar --extract --file=- --directory="$tree"
  (cd "$tree" && git add --all && "mistake_$case")
  if (cd "$tree" && scripts/check.sh "$step") >"$log" 2>&1; then
    cat "$log" >&2
    echo "step $step did not notice the mistake of case $case" >&2
    exit 1
  fi
  if ! grep -E -m1 "${expected[$case]}" "$log"; then
    cat "$log" >&2
    echo "step $step failed, but did not report the mistake of case $case" >&2
    exit 1
  fi
  echo "==> $case: failed as expected"
  rm -rf "$tree"
done
