#!/bin/sh
# Prints what kubeadm generates from the configuration on stdin: the objects of an add-on, or the KubeletConfiguration.
# Arguments: coredns, kube-proxy or kubelet; and a word if patches follow the configuration.
. ../lib/kubeadm-dry-run.sh
. ../lib/proxy.sh
take_config "$2"
# kubeadm would pass the proxy on to kube-proxy, and its requests to the API would go through it.
forget_proxy
if [ "$1" = kubelet ]; then
  make_manifests kubelet-start
  cat "$folder/config.yaml"
else
  kubeadm init phase addon "$1" --print-manifest --config "$folder/config" >"$folder/out" || exit
  # kubeadm reports each patch between the objects.
  sed '/^\[patches\] /d' "$folder/out"
fi
