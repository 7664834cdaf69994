#!/bin/sh
# Runs `kubeadm join` with the configuration on stdin.
# Arguments: passed on to kubeadm.
. ../lib/kubeadm-config.sh
. ../lib/kubeadm-files.sh
remove_empty_files || exit 1
kubeadm "$@" --config "$config" 2>&1
code=$?
sync_kubeadm_files
exit $code
