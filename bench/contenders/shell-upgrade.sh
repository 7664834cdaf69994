#!/bin/bash
# "Upgrading kubeadm clusters" as plain shell over kept connections. `prepare` brings binaries and images to all machines. `upgrade` then takes one node after
# the other, as the page says: control planes first, and each node is drained before its kubelet changes.
# Arguments: ssh_config, the folder of a bundle with the new version, the version, control planes and workers (with commas), and `prepare` or `upgrade`.
set -euo pipefail
config=$1 bundle=$2 version=$3 part=$6
IFS=, read -ra control_planes <<<"$4"
IFS=, read -ra workers <<<"$5"
first=${control_planes[0]}
on() { ssh -F "$config" "$@"; }
kubectl="kubectl --kubeconfig /etc/kubernetes/admin.conf"

prepare() { # HOST IMAGE...: brings new programs and images to the machine, which use neither yet
  local host=$1
  shift
  tar -C "$bundle" -c files/kubeadm files/kubelet files/kubectl "${@/#/images/}" | on "$host" '
    set -e
    mkdir -p /root/new
    tar -C /root/new -x --no-same-owner
    for image in /root/new/images/*.tar; do ctr -n k8s.io images import "$image" >/dev/null; done
    install -m 755 /root/new/files/kubeadm "$(command -v kubeadm)"'
}
if [ "$part" = prepare ]; then
  pids=()
  for host in "${control_planes[@]}"; do
    prepare "$host" kube-{apiserver,controller-manager,scheduler,proxy}.tar etcd.tar coredns.tar pause.tar &
    pids+=($!)
  done
  for host in "${workers[@]}"; do
    prepare "$host" kube-proxy.tar coredns.tar pause.tar &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid"; done
  exit
fi

change_kubelet() {
  on "$first" "$kubectl drain $1 --ignore-daemonsets --delete-emptydir-data --timeout=120s"
  on "$1" '
    set -e
    systemctl stop kubelet
    for program in kubelet kubectl; do install -m 755 "/root/new/files/$program" "$(command -v "$program")"; done
    systemctl daemon-reload
    systemctl start kubelet'
  # The new kubelet starts all static pods again, so the API server may be away for a moment.
  on "$first" "
    ready='{.status.nodeInfo.kubeletVersion} {.status.conditions[?(@.type==\"Ready\")].status}'
    until [ \"\$($kubectl get node $1 -o jsonpath=\"\$ready\" 2>/dev/null)\" = '$version True' ]; do sleep 0.2; done
    until $kubectl uncordon $1 2>/dev/null; do sleep 0.2; done"
}

ignored=--ignore-preflight-errors=SystemVerification
on "$first" "kubeadm upgrade apply $version -y $ignored"
change_kubelet "$first"
for host in "${control_planes[@]:1}" "${workers[@]}"; do
  on "$host" "kubeadm upgrade node $ignored"
  change_kubelet "$host"
done
