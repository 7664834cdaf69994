# Services of type LoadBalancer get these addresses. They must be unused addresses of the machines' network.
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: { name: default, namespace: metallb-system }
spec:
  addresses: [10.0.0.240-10.0.0.249]
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: { name: default, namespace: metallb-system }
