apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  kubelet: { podPidsLimit: 4096 }
  kubeProxy: { mode: iptables }
  etcd:
    topology: stacked
    extraArgs: [{ name: snapshot-count, value: '5000' }]
  controlPlane:
    endpoint: 10.77.0.100:8443
    loadBalancer:
      kind: haproxy-keepalived
      virtualIP: 10.77.0.100
    apiServer:
      certSANs: [api.example.com, api.example.org]
      extraArgs: [{ name: profiling, value: 'false' }]
    scheduler:
      extraArgs: [{ name: profiling, value: 'false' }]
  network:
    podSubnet: 10.244.0.0/16
    serviceSubnet: 10.96.0.0/12
    cni: { kind: flannel }
  hosts:
    - { name: cp-0, address: 10.77.0.20, roles: [control-plane] }
    - { name: cp-1, address: 10.77.0.21, roles: [control-plane] }
    - { name: cp-2, address: 10.77.0.22, roles: [control-plane] }
    - { name: worker-0, address: 10.77.0.30, roles: [worker], labels: { tier: back } }
