#!/bin/sh
# Makes a control plane node for kubeadm, with a real etcd, API server and containerd, but without a kubelet.
# The caller provides new mount, network and process namespaces. The script prints `ready`, and ends with its stdin.
# With the argument `empty`, it leaves the node without kubeadm's files, and starts no server.
work=/mnt
mount -t tmpfs none "$work" || exit 1
for folder in /etc /var/lib; do
  mkdir -p "$work/up$folder" "$work/work$folder"
  mount -t overlay none -o "lowerdir=$folder,upperdir=$work/up$folder,workdir=$work/work$folder" "$folder" || exit 1
done
mount -t tmpfs none /run || exit 1
rm -rf /etc/kubernetes /etc/keelson /var/lib/kubelet
address=10.77.0.20
ip link set lo up && ip address add "$address/32" dev lo && ip route add default dev lo || exit 1

# No systemd runs here. `systemd-run` only starts its command, without the variable that systemd would expand.
mkdir "$work/bin" "$work/patches"
printf '#!/bin/sh\nexit 1\n' >"$work/bin/systemctl"
cat >"$work/bin/systemd-run" <<'END'
#!/bin/sh
while [ "$1" != -- ]; do shift; done
for word do
  shift
  case $word in -- | '$'*) ;; *) set -- "$@" "$word" ;; esac
done
exec "$@"
END
chmod +x "$work"/bin/*

if [ "${1:-}" = empty ]; then
  echo ready
  exec cat >/dev/null
fi

# The preflight checks of kubeadm 1.34 need a runtime that answers. One test names it by another path.
printf 'version = 3\ndisabled_plugins = ["io.containerd.internal.v1.opt"]\n' >"$work/containerd.toml"
containerd --config "$work/containerd.toml" --root "$work/containerd" --address "$work/runtime.sock" >"$work/containerd.log" 2>&1 &
ln -s runtime.sock "$work/other.sock"

version=$(kubeadm version -o short)
printf 'maxPods: 250\ncpuManagerPolicy: static\n' >"$work/patches/kubeletconfiguration.yaml"
cat >"$work/config" <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: { advertiseAddress: $address }
nodeRegistration: { name: cp-0, criSocket: "unix://$work/runtime.sock" }
patches: { directory: $work/patches }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $version
encryptionAlgorithm: ECDSA-P256
END
fail() {
  tail -n 5 "$1" >&2
  exit 1
}
phase() {
  kubeadm init phase "$@" --config "$work/config" >>"$work/log" 2>&1 || fail "$work/log"
}
phase certs all
phase kubeconfig all
phase control-plane all
phase kubelet-start
pki=/etc/kubernetes/pki
etcd --data-dir "$work/etcd" --unsafe-no-fsync >"$work/etcd.log" 2>&1 &
kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=$address --service-cluster-ip-range=10.96.0.0/12 \
  --client-ca-file=$pki/ca.crt --tls-cert-file=$pki/apiserver.crt --tls-private-key-file=$pki/apiserver.key \
  --service-account-issuer=https://lab --service-account-key-file=$pki/sa.pub --service-account-signing-key-file=$pki/sa.key \
  --allow-privileged --disable-admission-plugins=ServiceAccount >"$work/api.log" 2>&1 &
looks=0
until kubectl get --raw /readyz >/dev/null 2>&1; do
  [ $((looks += 1)) -lt 120 ] || fail "$work/api.log"
  sleep 1
done
# The node is cordoned, so that kubeadm skips its test Job, which no kubelet would run.
kubectl create -f - >/dev/null <<END || exit 1
apiVersion: v1
kind: Node
metadata: { name: cp-0, labels: { kubernetes.io/hostname: cp-0 } }
spec: { unschedulable: true }
status: { nodeInfo: { kubeletVersion: $version } }
---
apiVersion: v1
kind: Pod
metadata:
  name: kube-apiserver-cp-0
  namespace: kube-system
  labels: { component: kube-apiserver, tier: control-plane }
  annotations: { kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint: "$address:6443" }
spec: { nodeName: cp-0, containers: [{ name: kube-apiserver, image: "registry.k8s.io/kube-apiserver:$version" }] }
END
phase upload-config all
phase addon all
echo ready
cat >/dev/null
