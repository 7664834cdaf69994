#!/bin/sh
# Prints the etcd manifest that kubeadm generates from the configuration on stdin.
# Arguments: the stamp of the kubeadm whose manifest is cached, and whether patches follow the configuration.
# If the stamp is still the same, the script exits with 77 instead. Starting kubeadm costs 30 ms of CPU time, and a run needs the manifest often.
. ../lib/kubeadm-dry-run.sh
find_kubeadm
[ "$stamp" != "$1" ] || exit 77
take_config "$2"
make_manifests etcd local
printf '%s\n' "$stamp" >&2
cat "$folder/etcd.yaml" || exit 74
