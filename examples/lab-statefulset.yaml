# Three bare Debian machines become a Kubernetes cluster whose every machine takes pods, for examples/etcd-on-kubernetes.yaml.
# `make demo TOPOLOGY=statefulset` makes the machines, and puts the bundle and the key in the places below.
apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetesVersion: v1.37.3
  ssh:
    user: root
    identityFile: ~/.cache/keelson/demo-statefulset/id_ed25519
  software:
    source: bundle
    bundle: ~/.cache/keelson/demo-statefulset/bundle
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
  hosts:
    - { name: cp-0, address: 10.77.3.20, roles: [control-plane], taints: [] }
    - { name: worker-0, address: 10.77.3.30, roles: [worker] }
    - { name: worker-1, address: 10.77.3.31, roles: [worker] }
