apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: etcd-server
  namespace: shop
  labels:
    app.kubernetes.io/name: etcd
    app.kubernetes.io/instance: etcd
    app.kubernetes.io/managed-by: keelson
    keelson.dev/etcd: etcd
spec:
  secretName: etcd-server-tls
  secretTemplate:
    labels:
      app.kubernetes.io/name: etcd
      app.kubernetes.io/instance: etcd
      app.kubernetes.io/managed-by: keelson
  commonName: etcd
  dnsNames:
    - etcd
    - etcd.shop
    - etcd.shop.svc
    - etcd.shop.svc.cluster.local
    - etcd-0
    - etcd-0.etcd
    - etcd-0.etcd.shop
    - etcd-0.etcd.shop.svc
    - etcd-0.etcd.shop.svc.cluster.local
    - etcd-1
    - etcd-1.etcd
    - etcd-1.etcd.shop
    - etcd-1.etcd.shop.svc
    - etcd-1.etcd.shop.svc.cluster.local
    - etcd-2
    - etcd-2.etcd
    - etcd-2.etcd.shop
    - etcd-2.etcd.shop.svc
    - etcd-2.etcd.shop.svc.cluster.local
    - etcd-3
    - etcd-3.etcd
    - etcd-3.etcd.shop
    - etcd-3.etcd.shop.svc
    - etcd-3.etcd.shop.svc.cluster.local
    - etcd-4
    - etcd-4.etcd
    - etcd-4.etcd.shop
    - etcd-4.etcd.shop.svc
    - etcd-4.etcd.shop.svc.cluster.local
    - etcd-5
    - etcd-5.etcd
    - etcd-5.etcd.shop
    - etcd-5.etcd.shop.svc
    - etcd-5.etcd.shop.svc.cluster.local
    - etcd-6
    - etcd-6.etcd
    - etcd-6.etcd.shop
    - etcd-6.etcd.shop.svc
    - etcd-6.etcd.shop.svc.cluster.local
  usages:
    - digital signature
    - key encipherment
    - server auth
    - client auth
  duration: 2160h
  renewBefore: 2592000s
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  issuerRef:
    name: etcd-ca
    kind: Issuer
