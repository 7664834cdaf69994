apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  encryption: { resources: [secrets, configmaps] }
  monitoring: { readers: [monitoring/prometheus] }
  addons: [metrics-server, node-local-dns, node-problem-detector]
  kubelet: { maxPods: 60 }
  etcd: { topology: stacked }
  controlPlane:
    endpoint: 10.77.0.100:6443
    loadBalancer: { kind: external }
  hosts:
    - { name: cp-0, address: 10.77.0.20, roles: [control-plane] }
    - { name: cp-1, address: 10.77.0.21, roles: [control-plane] }
    - { name: cp-2, address: 10.77.0.22, roles: [control-plane] }
    - { name: worker-0, address: 10.77.0.30, roles: [worker], labels: { tier: back } }
