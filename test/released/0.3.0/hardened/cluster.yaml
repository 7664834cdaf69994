apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  hardening: cis
  etcd: { topology: stacked }
  controlPlane:
    endpoint: 10.77.0.20:6443
  hosts:
    - { name: cp-0, address: 10.77.0.20, roles: [control-plane] }
    - { name: worker-0, address: 10.77.0.30, roles: [worker] }
