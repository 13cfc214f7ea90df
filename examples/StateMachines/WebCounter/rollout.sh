#!/usr/bin/env bash
# Replaces the pods that do not run the applied manifest, in kubectl's current namespace. Safe to interrupt and to repeat.
# It evicts them, so the API server enforces the disruption budget: no member stops while another is down.
set -euo pipefail
name=${1:-counter}

field() { kubectl get statefulset "$name" -o jsonpath="$1"; }

# Without the budget, every eviction would be granted at once.
kubectl get poddisruptionbudget "$name" >/dev/null
namespace=$(field '{.metadata.namespace}')
kubectl wait statefulset "$name" --for=jsonpath='{.status.observedGeneration}'="$(field '{.metadata.generation}')" >/dev/null

while true; do
    status=$(field '{.status.updateRevision} {.spec.replicas} {.status.readyReplicas}')
    read -r revision wanted ready <<<"$status"
    outdated=$(kubectl get pods -l "app=$name,controller-revision-hash!=$revision" \
        -o jsonpath='{range .items[*]}{.metadata.name} {.metadata.uid} {.metadata.deletionTimestamp}{"\n"}{end}')
    if [ -z "$outdated" ] && [ "$(field '{.status.updatedReplicas}/{.status.readyReplicas}')" = "$wanted/$wanted" ]; then
        echo "All $wanted members run $revision."
        exit
    fi

    echo "${ready:-0} of $wanted members are ready."

    # Try each: the budget refuses the healthy ones until a broken one has been replaced.
    while read -r pod uid stopping; do
        if [ -z "$pod" ] || [ -n "$stopping" ]; then continue; fi
        eviction='{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"'$pod'"},'
        eviction+='"deleteOptions":{"preconditions":{"uid":"'$uid'"}}}'
        if answer=$(kubectl create --raw "/api/v1/namespaces/$namespace/pods/$pod/eviction" -f - <<<"$eviction" 2>&1); then
            echo "Replacing $pod."
        elif ! [[ $answer =~ TooManyRequests|Conflict|NotFound ]]; then
            echo "$answer" >&2
            exit 1
        fi
    done <<<"$outdated"
    sleep 2
done
