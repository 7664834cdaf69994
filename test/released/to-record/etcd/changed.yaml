apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetesVersion: v1.36.3
  ssh: { user: admin, become: sudo }
  software:
    source: bundle
    bundle: bundle
  # The bundle has no age.
  disable: [backups]
  etcd:
    topology: external
    extraArgs:
      - { name: quota-backend-bytes, value: '8589934592' }
  hosts:
    - { name: etcd-0, address: 10.77.0.10, roles: [etcd] }
    - { name: etcd-1, address: 10.77.0.11, roles: [etcd] }
    - { name: etcd-2, address: 10.77.0.12, roles: [etcd], ssh: { port: 2222 } }
