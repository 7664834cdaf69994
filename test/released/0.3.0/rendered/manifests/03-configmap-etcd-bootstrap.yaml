apiVersion: v1
kind: ConfigMap
metadata:
  name: etcd-bootstrap
  namespace: shop
  labels:
    app.kubernetes.io/name: etcd
    app.kubernetes.io/instance: etcd
    app.kubernetes.io/managed-by: keelson
    keelson.dev/etcd: etcd
data:
  INITIAL_CLUSTER_STATE: new
  INITIAL_CLUSTER: etcd-0=https://etcd-0.etcd:2380,etcd-1=https://etcd-1.etcd:2380,etcd-2=https://etcd-2.etcd:2380
  INITIAL_CLUSTER_TOKEN: shop-etcd
