apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: etcd
  namespace: shop
  labels:
    app.kubernetes.io/name: etcd
    app.kubernetes.io/instance: etcd
    app.kubernetes.io/managed-by: keelson
    keelson.dev/etcd: etcd
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: etcd
