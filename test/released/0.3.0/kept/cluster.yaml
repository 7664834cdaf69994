apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  registries:
    - { name: registry.k8s.io, mirrors: ['https://mirror.example.com/v2/k8s'] }
    - { name: mirror.example.com, user: robot }
  proxy: { url: 'http://proxy.example.com:3128', user: keelson, except: [mirror.example.com] }
  pki: { autoRenew: true }
  etcd:
    topology: external
    quotaBackendBytes: 8Gi
    maintenance: { schedule: '0 3 * * sun' }
  backup:
    schedule: 6h
    keep: { last: 8, daily: 7 }
    to:
      - { kind: ssh, url: 'backup@10.0.0.9:/srv/etcd' }
      - { kind: s3, endpoint: 'https://s3.example.com', bucket: etcd, prefix: lab/ }
      - { kind: folder, path: /mnt/nas/etcd }
  controlPlane:
    endpoint: 10.77.0.20:6443
  hosts:
    - { name: etcd-0, address: 10.77.0.10, roles: [etcd] }
    - { name: etcd-1, address: 10.77.0.11, roles: [etcd] }
    - { name: etcd-2, address: 10.77.0.12, roles: [etcd] }
    - { name: cp-0, address: 10.77.0.20, roles: [control-plane] }
    - { name: worker-0, address: 10.77.0.30, roles: [worker] }
