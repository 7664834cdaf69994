apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetesVersion: v1.36.3
  software:
    source: packages
    repository:
      url: https://packages.example.com/v1.36/deb/
      signingKey: signing-key.asc
  etcd: { topology: external }
  controlPlane:
    endpoint: 10.77.0.100:6443
    loadBalancer:
      kind: kube-vip
      virtualIP: 10.77.0.100
  hosts:
    - { name: etcd-0, address: 10.77.0.10, roles: [etcd] }
    - { name: cp-0, address: 10.77.0.20, roles: [control-plane] }
    - { name: cp-1, address: 10.77.0.21, roles: [control-plane] }
    - { name: worker-1, address: 10.77.0.31, roles: [worker] }
