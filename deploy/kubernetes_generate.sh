#!/usr/bin/env bash
# Prints kubernetes.yaml, which is the Helm chart without its Secrets. It needs helm.
#
#   deploy/kubernetes_generate.sh >deploy/kubernetes.yaml
set -euo pipefail
cd "$(dirname "$0")"

cat <<'HEADER'
# Three nodes on three machines, each with its own volume. kubernetes_generate.sh generates this file from the Helm chart.
#
#   kubectl create secret generic fastqueue --from-literal=join-token="$(openssl rand -base64 32)" \
#       --from-literal=admin-password="$(openssl rand -base64 18)"
#   kubectl create secret tls fastqueue-tls --cert=tls.pem --key=tls.key
#   kubectl apply -f deploy/kubernetes.yaml && deploy/kubernetes_update.sh
#
# Set "image" to the image that you built with deploy/Dockerfile. Clients use https://fastqueue:9080, and those in other
# namespaces https://fastqueue.NAMESPACE.svc:9080, so the certificate needs both names. Nodes use a renewed secret without a
# restart. If a service mesh encrypts, use --plain-http instead.
HEADER
helm template fastqueue helm/fastqueue --set existingSecret=fastqueue,tls.existingSecret=fastqueue-tls | sed '1d; /^# Source: /d; /^$/d'
