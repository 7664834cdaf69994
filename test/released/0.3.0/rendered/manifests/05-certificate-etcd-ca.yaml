apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: etcd-ca
  namespace: shop
  labels:
    app.kubernetes.io/name: etcd
    app.kubernetes.io/instance: etcd
    app.kubernetes.io/managed-by: keelson
    keelson.dev/etcd: etcd
spec:
  secretName: etcd-ca
  secretTemplate:
    labels:
      app.kubernetes.io/name: etcd
      app.kubernetes.io/instance: etcd
      app.kubernetes.io/managed-by: keelson
  isCA: true
  commonName: shop-etcd-ca
  duration: 87600h
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Never
  issuerRef:
    name: etcd-selfsigned
    kind: Issuer
