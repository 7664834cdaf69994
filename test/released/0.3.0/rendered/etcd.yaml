apiVersion: keelson.dev/v1alpha1
kind: EtcdCluster
metadata: { name: etcd, namespace: shop }
spec:
  replicas: 3
  version: v3.6.8
  tls: { clients: true, peers: true, issuer: certManager }
  storage: { size: 16Gi, storageClass: fast }
  quotaBackendBytes: 4Gi
  backup:
    image: registry.example.com/tools:1
    schedule: 6h
    to: [{ kind: s3, endpoint: 'https://s3.example.com', bucket: etcd }]
