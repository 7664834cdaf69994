#!/bin/sh
# Joins a worker. kubeadm does not create the directory for static pods there, and without it the kubelet logs an error each second.
# Arguments: passed on to kubeadm.
[ -d /etc/kubernetes/manifests ] || { mkdir -p /etc/kubernetes && mkdir -m 700 /etc/kubernetes/manifests; } || exit 1
. ./kubeadm-join.sh
