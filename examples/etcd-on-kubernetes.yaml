# An etcd of three pods, with certificates from cert-manager, on the cluster of examples/lab-statefulset.yaml.
apiVersion: keelson.dev/v1alpha1
kind: EtcdCluster
metadata: { name: etcd, namespace: default }
spec:
  replicas: 3
  version: v3.7.0
  # The image that the machines have already.
  image: { repository: registry.k8s.io/etcd, tag: 3.7.0-0 }
  tls: { clients: true, peers: true, issuer: certManager }
  storage: { size: 8Gi, storageClass: local }
