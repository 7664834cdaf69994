# Three bare Debian machines become a highly available etcd. `make demo TOPOLOGY=etcd` makes the machines, and puts the bundle and the
# key in the places below.
apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetesVersion: v1.37.3
  ssh:
    user: root
    identityFile: ~/.cache/keelson/demo/id_ed25519
  software:
    source: bundle
    bundle: ~/.cache/keelson/demo/bundle
  kubelet:
    # The machines share this computer's kernel, which may have swap, and cgroups of version 1 only.
    failCgroupV1: false
    failSwapOn: false
  etcd:
    topology: external
  hosts:
    - { name: etcd-0, address: 10.77.0.10, roles: [etcd] }
    - { name: etcd-1, address: 10.77.0.11, roles: [etcd] }
    - { name: etcd-2, address: 10.77.0.12, roles: [etcd] }
