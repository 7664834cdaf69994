apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: etcd
  namespace: shop
  labels:
    app.kubernetes.io/name: etcd
    app.kubernetes.io/instance: etcd
    app.kubernetes.io/managed-by: keelson
    keelson.dev/etcd: etcd
spec:
  podSelector:
    matchLabels:
      app: etcd
  policyTypes:
    - Ingress
  ingress:
    - ports:
        - port: 2379
    - ports:
        - port: 2380
      from:
        - podSelector:
            matchLabels:
              app: etcd
    - ports:
        - port: 8080
      from:
        - podSelector: {}
