#!/usr/bin/env bash
# Replaces the pods that are older than their StatefulSet, one at a time, and waits until all are available.
# It evicts them, so the PodDisruptionBudget also protects the quorum from maintenance at the same time. You can stop the script
# and run it again. The first argument can name the StatefulSet (default: fastqueue). The others go to kubectl:
#
#   deploy/kubernetes_update.sh --namespace queues
#   deploy/kubernetes_update.sh shop-fastqueue --namespace shop
set -euo pipefail

name=fastqueue
if [[ ${1:--} != -* ]]; then
  name=$1
  shift
fi
options=("$@")
kubectl() { command kubectl ${options[@]+"${options[@]}"} "$@"; }

limit=600 # seconds without progress
said='' since=$SECONDS
say() {
  [[ $1 != "$said" ]] || return 0
  echo "$1"
  said=$1
}

evict() {
  local error
  if error=$(kubectl create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" --filename - 2>&1 >/dev/null \
    <<<"{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$1\"}}"); then
    [[ $said == "Replacing $1." ]] || since=$SECONDS
    say "Replacing $1."
  else
    say "Waiting to replace $1: $error"
  fi
}

# A node still votes after "kubectl scale" has stopped it, so the pods may be the smallest majority already. Its volume claim shows this.
state=$(kubectl get statefulset "$name" --output 'jsonpath={.spec.replicas} {.metadata.annotations.fastqueue-removed-nodes}')
read -r replicas removed <<<"$state"
claims=$(kubectl get persistentvolumeclaims --selector "app=$name" --output 'jsonpath={.items[*].metadata.name}')
for claim in $claims; do
  node=${claim#data-}
  if [[ $node =~ ^$name-([0-9]+)$ && ,$removed, != *",$node,"* ]] && ((BASH_REMATCH[1] >= replicas)); then
    echo "$node has no pod, but may still count towards the quorum. Run \"fastqueue cluster remove $node\", and delete the volume claim $claim." >&2
    exit 1
  fi
done

while ((SECONDS - since < limit)); do
  state=$(kubectl get statefulset "$name" --output \
    'jsonpath={.metadata.namespace},{.metadata.generation},{.spec.replicas},{.status.observedGeneration},{.status.updateRevision},{.status.updatedReplicas},{.status.availableReplicas}')
  IFS=, read -r namespace generation replicas observed revision updated available <<<"$state"
  # The first outdated pod. Those that are not ready come first, because the cluster loses nothing with them.
  next=$(kubectl get pods --selector "app=$name,controller-revision-hash,controller-revision-hash!=$revision" --output \
    'jsonpath={range .items[*]}{.status.conditions[?(@.type=="Ready")].status},{.metadata.name}{"\n"}{end}' | LC_ALL=C sort | sed -n 1p)
  if [[ $observed != "$generation" ]]; then
    say "Waiting for Kubernetes to see the change."
  elif [[ -n $next && ($next != True,* || $available == "$replicas") ]]; then
    evict "${next#*,}"
  elif [[ $updated == "$replicas" && $available == "$replicas" ]]; then
    echo "All $replicas pods are up to date and available."
    exit
  else
    say "Waiting: ${available:-0} of $replicas pods are available."
  fi
  sleep 2
done
echo "No progress for $limit seconds. Repair the pods that are not ready, and run this script again." >&2
exit 1
