apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: etcd-selfsigned
  namespace: shop
  labels:
    app.kubernetes.io/name: etcd
    app.kubernetes.io/instance: etcd
    app.kubernetes.io/managed-by: keelson
    keelson.dev/etcd: etcd
spec:
  selfSigned: {}
