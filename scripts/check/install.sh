# shellcheck shell=bash
# Installs the programs that the steps need, on Debian and Ubuntu.

# Installs the packages of missing programs. Each argument is PROGRAM or PROGRAM:PACKAGE,PACKAGE.
need() {
  local wanted packages missing=() service sudo=()
  for wanted in "$@"; do
    IFS=, read -ra packages <<<"${wanted#*:}"
    command -v "${wanted%:*}" >/dev/null || missing+=("${packages[@]}")
  done
  ((${#missing[@]} > 0)) || return 0
  ((EUID == 0)) || sudo=(sudo)
  "${sudo[@]}" apt-get update
  "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends "${missing[@]}"
  # These packages start a server, but the tests start their own.
  for service in haproxy prometheus; do
    if [[ -d /run/systemd/system && " ${missing[*]} " == *" $service "* ]]; then
      "${sudo[@]}" systemctl disable --now "$service"
    fi
  done
}

# SeaweedFS is the S3 server of the tests. Debian has no package, so it comes from conda-forge.
need_seaweedfs() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/fastqueue/seaweedfs
  ! command -v "${SEAWEEDFS:-weed}" >/dev/null || return 0
  export SEAWEEDFS=$prefix/bin/weed
  [[ ! -x $SEAWEEDFS ]] || return 0
  command -v micromamba >/dev/null || { echo "install SeaweedFS (weed), or micromamba, which then installs it" >&2; return 1; }
  micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge seaweedfs
}

# Helm and the control plane of Kubernetes also come from conda-forge.
need_kubernetes() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/fastqueue/kubernetes
  [[ ! -d $prefix ]] || export PATH=$prefix/bin:$PATH
  ! hash helm kubectl etcd kube-apiserver kube-controller-manager 2>/dev/null || return 0
  command -v micromamba >/dev/null || { echo "install helm, etcd and the programs of Kubernetes, or micromamba, which then installs them" >&2; return 1; }
  micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge kubernetes-helm=4 kubernetes-server=1.34 kubernetes-client=1.34 etcd
  export PATH=$prefix/bin:$PATH
}

need_traefik() {
  local prefix=$CHECK_CACHE/traefik
  export PATH=$PATH:$prefix/bin
  ! command -v traefik >/dev/null || return 0
  command -v micromamba >/dev/null || { echo "install Traefik 3.4 or newer, or micromamba, which then installs it" >&2; return 1; }
  micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge traefik=3.7
}

# The tests start their own PostgreSQL. Without this setting, Debian's package would create a database and start a server.
need_postgresql() {
  local sudo=() setting=/etc/postgresql-common/createcluster.d/fastqueue-check.conf
  ! command -v initdb >/dev/null && ! compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || return 0
  ((EUID == 0)) || sudo=(sudo)
  need pg_createcluster:postgresql-common
  "${sudo[@]}" mkdir -p "${setting%/*}"
  echo 'create_main_cluster = false' | "${sudo[@]}" tee "$setting" >/dev/null
  need initdb:postgresql
  "${sudo[@]}" rm "$setting"
}

need_python() {
  need python3
  python3 -c 'import ensurepip' 2>/dev/null || need python3-venv
}

need_node() {
  need node:nodejs npm
  node -e 'process.exit(parseInt(process.versions.node) < 20 ? 1 : 0)' ||
    { echo "Node.js $(node --version) is too old: install version 20 or newer from https://nodejs.org" >&2; return 1; }
}

need_java() {
  need javac:default-jdk-headless mvn:maven
  javac --release 17 --version >/dev/null 2>&1 || { echo "$(javac -version 2>&1) is too old: install a JDK of version 17 or newer" >&2; return 1; }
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

# Prints a Python for Django 6. Debian 12 has none, so it can come from conda-forge.
python_for_django() {
  local python prefix=${XDG_CACHE_HOME:-$HOME/.cache}/fastqueue/python3.12
  for python in python3 python3.12 python3.13 python3.14 "$prefix/bin/python"; do
    if "$python" -c 'import ensurepip, sys; sys.exit(sys.version_info < (3, 12))' 2>/dev/null; then
      echo "$python"
      return 0
    fi
  done
  command -v micromamba >/dev/null || { echo "install Python 3.12 or newer, or micromamba, which then installs it" >&2; return 1; }
  micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge python=3.12 >&2 && echo "$prefix/bin/python"
}

need_chromium() { command -v google-chrome >/dev/null || need chromium; }

need_protoc() { need protoc:protobuf-compiler,libprotobuf-dev; }

# Runs one of these functions while no other step installs anything. Without the lock, apt would
# fail, and a step could find a program that is only half installed.
locked() {
  local lock
  exec {lock}<scripts/check/install.sh
  flock "$lock"
  "$@"
  flock --unlock "$lock"
  exec {lock}<&-
}
