#!/bin/sh
# Gives all pods the StatefulSet's present template. It replaces them by evictions, which Kubernetes grants
# only as far as the disruption budget allows, so a ready pod goes only while all others are ready.
# It can be interrupted and run again. Its arguments, such as --namespace audit, go to kubectl.
set -eu

field() {
    path=$1
    shift
    kubectl "$@" get statefulset/daybook --output "jsonpath={$path}"
}

# Without the budget, all evictions would be granted at once.
kubectl "$@" get poddisruptionbudget/daybook >/dev/null
generation=$(field .metadata.generation "$@")
kubectl "$@" wait --for "jsonpath={.status.observedGeneration}=$generation" statefulset/daybook >/dev/null
namespace=$(field .metadata.namespace "$@")
replicas=$(field .spec.replicas "$@")

shown=
while true; do
    # The template may be corrected while this waits.
    revision=$(field .status.updateRevision "$@")
    outdated=$(kubectl "$@" get pods --selector "app=daybook,controller-revision-hash!=$revision" \
        --output 'jsonpath={.items[*].metadata.name}')
    [ -n "$outdated" ] || break
    [ "$outdated" = "$shown" ] || echo "To be replaced, each when all other pods are ready: $outdated"
    shown=$outdated
    for pod in $outdated; do
        said=$(printf '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "%s"}}' "$pod" |
            kubectl "$@" create --raw "/api/v1/namespaces/$namespace/pods/$pod/eviction" --filename - 2>&1) ||
            case $said in
            *TooManyRequests* | *NotFound*) ;;
            *) echo "$said" >&2 && exit 1 ;;
            esac
    done
    sleep 2
done

echo "Waiting until all pods are ready"
for count in updatedReplicas readyReplicas; do
    # A negative timeout is a week.
    kubectl "$@" wait --for "jsonpath={.status.$count}=$replicas" statefulset/daybook --timeout=-1s >/dev/null
done
echo "All $replicas pods have the present template"
