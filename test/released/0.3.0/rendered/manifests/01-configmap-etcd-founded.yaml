apiVersion: v1
kind: ConfigMap
metadata:
  name: etcd-founded
  namespace: shop
  labels:
    app.kubernetes.io/name: etcd
    app.kubernetes.io/instance: etcd
    app.kubernetes.io/managed-by: keelson
    keelson.dev/etcd: etcd
data:
  INITIAL_CLUSTER_STATE: existing
  INITIAL_CLUSTER: nobody=http://localhost:1
