#!/bin/bash
# "Restoring an etcd cluster" in "Operating etcd clusters for Kubernetes", as plain shell over kept connections. All control planes work at the same time. As
# the page advises, the script then restarts the controller managers, schedulers and kubelets. It ends when the controllers work again.
# Arguments: ssh_config, the snapshot's file, control planes and workers (with commas), and `save` or `restore`.
set -euo pipefail
config=$1 file=$2 part=$5
IFS=, read -ra control_planes <<<"$3"
IFS=, read -ra workers <<<"$4"
first=${control_planes[0]}
on() { ssh -F "$config" "$@"; }
all() { # FUNCTION HOST...: runs the function with each host, at the same time
  local pids=() host pid
  for host in "${@:2}"; do
    "$1" "$host" &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid"; done
}
kubectl="kubectl --kubeconfig /etc/kubernetes/admin.conf"
pki=/etc/kubernetes/pki/etcd

if [ "$part" = save ]; then
  on "$first" "
    set -e
    $kubectl -n kube-system exec etcd-$first -- etcdctl --cacert $pki/ca.crt --cert $pki/peer.crt --key $pki/peer.key snapshot save /var/lib/etcd/saved >&2
    cat /var/lib/etcd/saved
    rm /var/lib/etcd/saved" >"$file"
  exit
fi

address() { ssh -F "$config" -G "$1" | sed -n 's/^hostname //p'; }
members=
for host in "${control_planes[@]}"; do members+=${members:+,}$host=https://$(address "$host"):2380; done

stop() {
  on "$1" '
    set -e
    cat >/var/lib/snapshot.db
    mkdir /root/manifests
    mv /etc/kubernetes/manifests/*.yaml /root/manifests/
    # An API server would wait 30 s for its watches.
    sleep 1
    pkill -KILL -x kube-apiserver || true
    while pgrep -x "etcd|kube-apiserver|kube-controller|kube-scheduler" >/dev/null; do sleep 0.1; done' <"$file"
}
restore() {
  on "$1" "
    set -e
    mv /var/lib/etcd /var/lib/etcd-old
    image=\$(sed -n 's/^ *image: //p' /root/manifests/etcd.yaml)
    ctr -n k8s.io run --rm --mount type=bind,src=/var/lib,dst=/var/lib,options=rbind:rw \"\$image\" restore \
      etcdutl snapshot restore /var/lib/snapshot.db --data-dir /var/lib/etcd --name $1 --initial-cluster $members \
      --initial-advertise-peer-urls https://$(address "$1"):2380 --bump-revision 1000000000 --mark-compacted
    mv /root/manifests/*.yaml /etc/kubernetes/manifests/
    systemctl restart kubelet"
}
restart_kubelet() { on "$1" systemctl restart kubelet; }
await_api() { on "$1" "until $kubectl --server https://$(address "$1"):6443 get --raw /readyz >/dev/null 2>&1; do sleep 0.5; done"; }

all stop "${control_planes[@]}"
all restore "${control_planes[@]}"
all await_api "${control_planes[@]}"
all restart_kubelet "${workers[@]}"
# A new pod proves that a controller manager, a scheduler and a kubelet work.
on "$first" "
  set -e
  $kubectl wait node --all --for=condition=Ready --timeout=120s
  image=\$(ctr -n k8s.io images list -q | grep -m 1 /pause:)
  $kubectl create deployment restored --image \"\$image\"
  $kubectl rollout status deployment/restored --timeout=180s"
