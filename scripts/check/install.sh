# shellcheck shell=bash
# Looks for what the steps need. With CHECK_INSTALL=1, it installs missing programs.

# Usage: may_install INSTALLER WHAT
# Fails with advice, unless the user has asked for installations and the machine has the installer.
may_install() {
  if [[ ${CHECK_INSTALL:-} == 1 ]] && command -v "$1" >/dev/null; then return 0; fi
  echo "missing: $2" >&2
  echo "Install that yourself. On a machine with $1, CHECK_INSTALL=1 does it for you." >&2
  return 1
}

# Usage: from_conda WHAT PREFIX PACKAGE...
from_conda() {
  may_install micromamba "$1" || return
  micromamba create --yes --quiet --prefix "$2" --channel conda-forge "${@:3}" >&2
}

# Installs the packages of missing programs. Each argument is PROGRAM or PROGRAM:PACKAGE,PACKAGE.
need() {
  local wanted packages programs=() missing=() service sudo=()
  for wanted in "$@"; do
    IFS=, read -ra packages <<<"${wanted#*:}"
    ! command -v "${wanted%:*}" >/dev/null || continue
    programs+=("${wanted%:*}")
    missing+=("${packages[@]}")
  done
  ((${#missing[@]} > 0)) || return 0
  may_install apt-get "${programs[*]} (Debian packages: ${missing[*]})" || return
  ((EUID == 0)) || sudo=(sudo)
  "${sudo[@]}" apt-get update
  "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends "${missing[@]}"
  # These packages start a server, but the tests start their own.
  for service in containerd haproxy prometheus; do
    if [[ -d /run/systemd/system && " ${missing[*]} " == *" $service "* ]]; then
      "${sudo[@]}" systemctl disable --now "$service"
    fi
  done
}

# Many steps ask Git for the list of the project's files.
need_clone() {
  if [[ ! -e .git ]]; then
    echo "this check needs ${1:-Git}, but this folder is not a Git clone: use \"git clone\"" >&2
    return 1
  fi
  need git
}

# Tests build the released programs from the history.
need_history() {
  need_clone 'the released commits'
  [[ $(git rev-parse --is-shallow-repository) == true ]] || return 0
  echo "fetching the history, because this check needs the released commits"
  git fetch --quiet --unshallow
}

# SeaweedFS is the S3 server of the tests. Debian has no package, so it comes from conda-forge.
need_seaweedfs() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/fastqueue/seaweedfs
  ! command -v "${SEAWEEDFS:-weed}" >/dev/null || return 0
  export SEAWEEDFS=$prefix/bin/weed
  [[ ! -x $SEAWEEDFS ]] || return 0
  from_conda 'SeaweedFS (weed)' "$prefix" seaweedfs
}

# The networks in systemtest/sandbox.
need_sandbox() { need ip:iproute2 iptables dnsmasq:dnsmasq-base openssl; }

# Helm and Kubernetes also come from conda-forge.
need_kubernetes() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/fastqueue/kubernetes
  [[ ! -d $prefix ]] || export PATH=$prefix/bin:$PATH
  ! hash helm kubectl etcd kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy 2>/dev/null || return 0
  from_conda 'helm, etcd and the programs of Kubernetes' "$prefix" \
    kubernetes-helm=4 kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 etcd
  export PATH=$prefix/bin:$PATH
}

need_traefik() {
  local prefix=$CHECK_CACHE/traefik
  export PATH=$PATH:$prefix/bin
  ! command -v traefik >/dev/null || return 0
  from_conda 'Traefik 3.4 or newer' "$prefix" traefik=3.7
}

# The tests start their own PostgreSQL. Without this setting, Debian's package would create a database and start a server.
need_postgresql() {
  local sudo=() setting=/etc/postgresql-common/createcluster.d/fastqueue-check.conf
  ! command -v initdb >/dev/null && ! compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || return 0
  may_install apt-get PostgreSQL || return
  ((EUID == 0)) || sudo=(sudo)
  need pg_createcluster:postgresql-common
  "${sudo[@]}" mkdir -p "${setting%/*}"
  echo 'create_main_cluster = false' | "${sudo[@]}" tee "$setting" >/dev/null
  need initdb:postgresql
  "${sudo[@]}" rm "$setting"
}

need_python() {
  need python3
  python3 -c 'import sys; sys.exit(sys.version_info < (3, 15))' ||
    { echo "$(python3 --version) is too old: install version 3.15 or newer from https://www.python.org" >&2; return 1; }
  python3 -c 'import ensurepip' 2>/dev/null || need python3-venv
}

need_node() {
  need node:nodejs npm
  node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)' ||
    { echo "Node.js $(node --version) is too old: install version 26 or newer from https://nodejs.org" >&2; return 1; }
}

need_java() {
  need javac:default-jdk-headless mvn:maven
  javac --release 25 --version >/dev/null 2>&1 || { echo "$(javac -version 2>&1) is too old: install a JDK of version 25 or newer from https://adoptium.net" >&2; return 1; }
}

# The tests of the worker contract run a worker of each library.
need_libraries() {
  locked need_python
  locked need_node
  locked need_java
  sdk/python/check.sh install
  sdk/typescript/check.sh install
  sdk/java/check.sh install
}

need_chromium() { command -v google-chrome >/dev/null || need chromium; }

need_protoc() { need protoc:protobuf-compiler,libprotobuf-dev; }

# Runs one of these functions while no other step installs anything. Without the lock, apt would
# fail, and a step could find a program that is only half installed.
locked() {
  lock_descriptor 7
  "$@" 7<&- # a server that apt starts must not inherit the lock
} 7<scripts/check/install.sh
