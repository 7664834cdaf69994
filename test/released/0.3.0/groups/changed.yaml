apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  etcd: { topology: stacked }
  controlPlane:
    endpoint: 10.77.0.20:6443
  groups:
    gpu:
      labels: { gpu: 'true' }
      taints: ['gpu=true:NoSchedule']
      kubelet: { maxPods: 80 }
      kubeletFlags: { v: 2 }
      modules: [iscsi_tcp]
      containerd: ./nvidia.toml
  hosts:
    - { name: cp-0, address: 10.77.0.20, roles: [control-plane] }
    - { name: worker-0, address: 10.77.0.30, roles: [worker] }
    - { name: gpu-0, address: 10.77.0.31, roles: [worker], group: gpu }
    - { name: gpu-1, address: 10.77.0.32, roles: [worker], group: gpu, kubelet: { maxPods: 30 } }
