apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - manifests/01-configmap-etcd-founded.yaml
  - manifests/02-service-etcd.yaml
  - manifests/03-configmap-etcd-bootstrap.yaml
  - manifests/04-issuer-etcd-selfsigned.yaml
  - manifests/05-certificate-etcd-ca.yaml
  - manifests/06-issuer-etcd-ca.yaml
  - manifests/07-certificate-etcd-server.yaml
  - manifests/08-certificate-etcd-client.yaml
  - manifests/09-poddisruptionbudget-etcd.yaml
  - manifests/10-networkpolicy-etcd.yaml
  - manifests/11-statefulset-etcd.yaml
  - manifests/12-cronjob-etcd-backup.yaml
