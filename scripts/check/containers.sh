# shellcheck shell=bash
# The step that runs the image under Podman.

# Debian 12 has only Compose 1, which cannot read deploy/compose.yaml.
need_compose() {
  local prefix=$CHECK_CACHE/compose
  export PATH=$prefix/bin:$PATH
  [[ $(docker-compose version --short 2>/dev/null || echo 1.0) == 1.* ]] || return 0
  from_conda 'docker-compose 2 or newer' "$prefix" docker-compose
}

# Floods the image within memory limits, runs commands inside it, and takes deploy/compose.yaml through kills and restarts.
# This needs root.
step_containers() {
  locked need podman buildah runc curl haproxy iptables dnsmasq:dnsmasq-base update-ca-certificates:ca-certificates \
    /usr/lib/cni/bridge:containernetworking-plugins /usr/lib/cni/dnsname:golang-github-containernetworking-plugin-dnsname
  locked need_compose
  system_tests '^TestSystemContainers' '^$'
}
