#!/bin/sh
# Prints what kubeadm generates from the configuration on stdin: the objects of an add-on, the KubeletConfiguration, or the kubelet's files.
# Arguments: coredns, kube-proxy, kubelet or kubelet-files; and a word if patches follow the configuration.
. ../lib/kubeadm-dry-run.sh
. ../lib/proxy.sh
take_config "$2"
# kubeadm would pass the proxy on to kube-proxy, and its requests to the API would go through it.
forget_proxy
if [ "$1" = kubelet ]; then
  make_manifests kubelet-start
  cat "$folder/config.yaml"
elif [ "$1" = kubelet-files ]; then
  make_manifests kubelet-start
  for file in "$folder"/config.yaml "$folder"/instance-config.yaml "$folder"/kubeadm-flags.env; do
    [ -f "$file" ] || continue
    text=$(base64 -w 0 -- "$file") || exit 74
    echo "${file##*/}|$text"
  done
else
  kubeadm init phase addon "$1" --print-manifest --config "$folder/config" >"$folder/out" || exit
  # kubeadm reports each patch between the objects.
  sed '/^\[patches\] /d' "$folder/out"
fi
