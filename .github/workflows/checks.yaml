name: checks
on:
  push:
  pull_request:
  schedule:
    - cron: 17 2 * * *
  workflow_dispatch:
permissions:
  contents: read
jobs:
  # The version of Ubuntu is fixed, because scripts/check.sh installs packages by their names.
  quick:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 45 # with a cold cache
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0} # the checks build the released commits
      - uses: actions/setup-go@v6
        with: {go-version: 1.27.x, check-latest: true}
      - uses: actions/setup-node@v6
        with: {node-version: 26}
      - uses: actions/setup-python@v6
        with: {python-version: '3.15'}
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: 25, cache: maven}
      - uses: ./.github/actions/maven
      - run: .ci/run
  macos:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with: {go-version: 1.27.x, check-latest: true}
      - run: go test ./...
      - run: scripts/go.sh test -tags long ./...
  # The script lists the steps of the night, so a new step needs no line here. The static steps share a job.
  plan:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with: {go-version: 1.27.x, check-latest: true}
      - id: list
        run: |
          all=$(scripts/check.sh --list nightly)
          static=$(scripts/check.sh --list static)
          steps=$(jq -nc --arg all "$all" --arg static "$static" '($all / " ") - ($static / " ") + ["static"]')
          echo "steps=$steps" >>"$GITHUB_OUTPUT"
  nightly:
    needs: plan
    runs-on: ubuntu-24.04
    timeout-minutes: 200
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.plan.outputs.steps) }}
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0}
      - uses: actions/setup-go@v6
        with: {go-version: 1.27.x, check-latest: true}
      - uses: actions/setup-node@v6
        with: {node-version: 26}
      - uses: actions/setup-python@v6
        with: {python-version: '3.15'}
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: 25}
      - uses: ./.github/actions/maven
      - uses: mamba-org/setup-micromamba@v3 # for the S3 server and Kubernetes
      # Some tests mount file systems and create network namespaces, which needs root. With cgroup v2, a sandbox
      # can give limits to its containers only if the test runs in the root cgroup.
      - run: |
          echo $$ | sudo tee /sys/fs/cgroup/cgroup.procs
          sudo git config --system --add safe.directory "$PWD"
          sudo env "PATH=$PATH" CI=true CHECK_INSTALL=1 CHECK_FULL=1 CHECK_SEED=new \
            FUZZ_TIME=1m MODEL_SEEDS=100 scripts/check.sh ${{ matrix.step }}
  vulnerabilities:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with: {go-version: 1.27.x, check-latest: true}
      - run: go run golang.org/x/vuln/cmd/govulncheck@latest ./...
