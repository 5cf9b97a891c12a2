# shellcheck shell=bash
# Says which steps a change needs. The first rule that matches a path counts, and "test" includes "long".

library_steps() { echo "documents system:$1 contract:$1 compatibility:$1"; }

steps_of_path() {
  local node_steps='quick alone system_slow compatibility contract'
  [[ $1 == *.md ]] || echo static
  if grep -qs '^[[:space:]]// Runs alone, because' "$1"; then echo alone; fi
  case $1 in
    *.md) steps_of_page "$1" ;;

    sdk/python/django_tests/*) echo python django ;;
    sdk/python/framework_tests/*) echo python frameworks ;;
    sdk/python/tests/test_*) echo python ;;
    sdk/python/*) echo python django frameworks relay libraries:python "$(library_steps python)" ;;
    sdk/typescript/test/*.test.*) echo typescript ;;
    sdk/typescript/* | package.json) echo typescript relay libraries:typescript "$(library_steps typescript)" ;;
    sdk/java/*Test.java) echo java java_heap java_slow ;;
    sdk/java/spring-boot-starter/*) echo java java_heap java_slow spring documents manual libraries:java compatibility:java ;;
    sdk/java/*) echo java java_heap java_slow spring manual "$(library_steps java)" ;;
    client/*_test.go) echo test race_slow ;;
    client/app/* | client/clienttest/*) echo test race_slow relay libraries:go "$(library_steps go)" ;;
    client/*) echo test race_slow machines libraries:go "$(library_steps go)" ;;
    sdk/go/*) echo test libraries:go compatibility:go ;;

    systemtest/bench/testdata/* | systemtest/soak/testdata/*) echo python typescript ;;
    systemtest/soak/*) echo test ;;
    systemtest/torture/nodes/* | systemtest/torture/load/*) echo all ;; # most system tests use them
    systemtest/torture/* | scripts/seeded_bugs/*) echo test system alone system_slow seeded_bugs ;;
    systemtest/bench/* | systemtest/scale/*) ;; # the static steps compile these benchmarks
    systemtest/cli/* | systemtest/migration/*) echo test system system_slow ;;
    systemtest/cluster/*) echo test system alone system_slow ;;
    systemtest/compatibility/*) echo system compatibility kubernetes python typescript ;;
    systemtest/containers/*) echo containers ;;
    systemtest/contract/* | systemtest/producers/*) echo system contract ;;
    systemtest/deploy/*) echo deploy kubelet kubernetes release spring ;;
    systemtest/kubernetes/*) echo kubelet kubernetes ;;
    systemtest/machines/arm64_test.go) echo arm64 ;;
    systemtest/machines/*) echo machines arm64 ;;
    systemtest/traffic/*) echo kubelet machines arm64 ;;
    systemtest/libraries/*) echo documents system libraries python typescript ;;
    docs/examples/*) echo documents libraries python typescript ;;
    systemtest/manual/*) echo documents system manual ;;
    systemtest/relay/*) echo relay ;;
    systemtest/sdk/*) echo sdk ;;
    systemtest/site/* | scripts/site/*) echo site ;;
    scripts/copy_manual.sh | scripts/release_site.sh) echo site release ;;

    httpd/console/*) echo test console race_slow ;;
    httpd/sqs/*) echo test race race_slow sdk ;;
    fsm/*_system_test.go) echo system_slow ;;
    fsm/memory/* | fsm/store/*) echo quick model containers ;;
    fsm/*) echo quick model ;;
    cluster/*) echo "$node_steps" race_slow seeded_bugs deploy kubelet kubernetes machines arm64 containers ;;
    httpd/* | auth/*) echo "$node_steps" race_slow console deploy kubelet kubernetes sdk containers ;;
    cmd/fastqueue/relay/*) echo test system relay spring frameworks ;;
    cmd/fastqueue/worker/*) echo test system manual contract:go ;;
    cmd/fastqueue/job/* | cmd/fastqueue/find/* | cmd/fastqueue/task/* | cmd/fastqueue/queue/* | cmd/fastqueue/bench/*) echo test system manual ;;
    cmd/fastqueue/manifest/*) echo test system manual libraries kubelet kubernetes ;;
    cmd/fastqueue/admin/*) echo test system system_slow manual deploy kubelet machines ;;
    deploy/helm/* | deploy/kubernetes*) echo test system kubelet kubernetes release ;;
    deploy/*) echo test deploy kubelet manual alone compatibility sdk release containers ;;
    scripts/seeded_breaks/* | scripts/check_guard.sh) echo seeded_breaks ;;
    scripts/compare/*) echo test python typescript ;;
    scripts/release_server.py) echo python libraries release ;;
    scripts/migrate/*) echo system system_slow compatibility ;;
    *) echo all ;;
  esac
}

# Tests run the examples of the manual, so a page needs the tests that name it. The tests of the
# feature guides take their names from the part "Jobs" of docs/README.md.
steps_of_page() {
  local reader
  echo links
  if grep -qs '^<details' "$1"; then echo site; fi # these become tabs
  if [[ $1 == docs/* && $(sed -n '/^## Jobs/,/^## /p' docs/README.md) == *"(${1#docs/}"* ]]; then
    echo documents system manual
  fi
  git grep --untracked --files-with-matches --fixed-strings "${1##*/}" -- \
    systemtest 'sdk/*/*test*/*' '*_test.go' ':!*.md' ':!*/doc.go' ':!systemtest/harness' \
    ':!scripts/check' | while read -r reader; do
    case $reader in
      systemtest/* | sdk/* | *_system_test.go) steps_of_path "$reader" ;;
      *) echo test ;;
    esac
  done
}

# Prints the steps for all paths that differ from a commit, also the uncommitted and the deleted
# ones. The default is the upstream branch, or main if there is none.
changed_steps() {
  local since=$1 base paths path
  [[ -n $since ]] || since=$(git rev-parse --abbrev-ref '@{upstream}' 2>/dev/null) || since=main
  base=$(git merge-base HEAD "$since") || usage_error "\"$since\" is no commit of this history"
  paths=$(git diff --name-only --no-renames "$base" && git ls-files --others --exclude-standard)
  [[ -n $paths ]] ||
    usage_error "nothing has changed since $since; name an earlier commit, as in: changed HEAD~3"
  while read -r path; do steps_of_path "$path" || true; done <<<"$paths" |
    tr ' ' '\n' | sed 's/^test$/test long/' | sort -u | xargs echo
}
