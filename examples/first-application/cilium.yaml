# Each node gets its pod addresses from spec.network.podSubnet.
ipam:
  mode: kubernetes
# Cilium forwards connections to Services. Without kube-proxy it needs the address of the API: controlPlane.endpoint,
# or the only control plane.
kubeProxyReplacement: true
k8sServiceHost: 10.0.0.11
k8sServicePort: 6443
# The agents restart when a later change of these values needs it.
rollOutCiliumPods: true
