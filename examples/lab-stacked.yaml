# Four bare Debian machines become a highly available Kubernetes cluster: three control planes, which carry etcd, haproxy and
# keepalived too, and a worker. `make demo` makes the machines, and puts the bundle and the key in the places below.
apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetesVersion: v1.37.3
  ssh:
    user: root
    identityFile: ~/.cache/keelson/demo-stacked/id_ed25519
  software:
    source: bundle
    bundle: ~/.cache/keelson/demo-stacked/bundle
  kubelet:
    # The machines share this computer's kernel, which may have swap, and cgroups of version 1 only.
    failCgroupV1: false
    failSwapOn: false
    # They also share its disk. By default a kubelet evicts pods when less than 15 % of it is free, however much that is.
    evictionHard: { nodefs.available: 1Gi, imagefs.available: 1Gi }
    mergeDefaultEvictionSettings: true
    imageGCHighThresholdPercent: 100
  kubeProxy:
    # For the same reason these settings of the kernel cannot be changed.
    conntrack: { maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s }
  kubeadm:
    # And the kernel's configuration cannot be looked at.
    ignorePreflightErrors: [SystemVerification]
  etcd:
    topology: stacked
  controlPlane:
    # A free address of the machines' network, which keepalived moves; haproxy listens there on a port of its own.
    endpoint: 10.77.1.100:8443
    loadBalancer:
      kind: haproxy-keepalived
      virtualIP: 10.77.1.100
  network:
    podSubnet: 10.244.0.0/16
    serviceSubnet: 10.96.0.0/12
    cni: { kind: flannel }
  hosts:
    - { name: cp-0, address: 10.77.1.20, roles: [control-plane] }
    - { name: cp-1, address: 10.77.1.21, roles: [control-plane] }
    - { name: cp-2, address: 10.77.1.22, roles: [control-plane] }
    - { name: worker-0, address: 10.77.1.30, roles: [worker], zone: room-1 }
