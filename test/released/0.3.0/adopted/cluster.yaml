# keelson adopt has written this file from the running cluster.
# With software.source: preinstalled, you install new versions. To leave that to keelson, choose packages, or bundle for binaries in /usr/local/bin.
apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetesVersion: v1.36.3
  ssh:
    user: root
  software:
    source: preinstalled
  etcd:
    topology: stacked
  controlPlane:
    endpoint: 10.77.0.100:6443
    loadBalancer:
      kind: external
    apiServer:
      certSANs: [api.example.com]
      extraArgs:
        - {name: encryption-provider-config, value: /etc/kubernetes/enc/enc.yaml}
      extraVolumes:
        - {name: enc, hostPath: /etc/kubernetes/enc, mountPath: /etc/kubernetes/enc, readOnly: true, pathType: DirectoryOrCreate}
  network:
    podSubnet: 10.244.0.0/16
    cni:
      kind: none
  kubeadm:
    patches: ./patches/all-control-planes
  hosts:
    - {name: cp-0, address: 10.77.0.20, roles: [control-plane]}
    - {name: cp-1, address: 10.77.0.21, roles: [control-plane]}
    - {name: cp-2, address: 10.77.0.22, roles: [control-plane]}
    - {name: worker-0, address: 10.77.0.30, roles: [worker], kubelet: {maxPods: 42}}
