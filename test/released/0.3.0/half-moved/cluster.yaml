apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  etcd: { topology: stacked }
  controlPlane:
    endpoint: 10.78.0.20:6443
  hosts:
    - { name: cp-0, address: 10.78.0.20, roles: [control-plane] }
    - { name: worker-0, address: 10.78.0.30, roles: [worker] }
