apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  kubelet: { maxPods: 60 }
  kubeProxy: { mode: nftables }
  etcd: { topology: stacked }
  controlPlane:
    endpoint: 10.77.0.100:8443
    loadBalancer:
      kind: haproxy-keepalived
      virtualIP: 10.77.0.100
    apiServer:
      certSANs: [api.example.com]
  network:
    podSubnet: 10.244.0.0/16
    serviceSubnet: 10.96.0.0/12
    cni: { kind: flannel }
  hosts:
    - { name: cp-0, address: 10.77.0.20, roles: [control-plane] }
    - { name: cp-1, address: 10.77.0.21, roles: [control-plane] }
    - { name: cp-2, address: 10.77.0.22, roles: [control-plane] }
    - name: worker-0
      address: 10.77.0.30
      roles: [worker]
      zone: room-1
      labels: { tier: front }
      taints: [{ key: batch, effect: NoSchedule }]
