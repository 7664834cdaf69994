# A cluster with Cilium, LoadBalancer addresses, volumes and HTTP routing. docs/guides/first-application.md explains it.
apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: shop
spec:
  kubernetesVersion: v1.37.3
  etcd:
    topology: stacked
  network:
    withoutKubeProxy: true
    cni:
      kind: chart
      chart: oci://quay.io/cilium/charts/cilium
      version: 1.20.5
      name: cilium
      namespace: kube-system
      values: ./cilium.yaml
  addons:
    - chart: oci://quay.io/metallb/chart/metallb
      version: 0.16.2
      name: metallb
      namespace: metallb-system
      values: ./metallb.yaml
    - ./address-pool.yaml
    - chart: oci://ghcr.io/rancher/local-path-provisioner/charts/local-path-provisioner
      version: 0.0.37
      name: local-path-provisioner
      namespace: local-path-storage
      values: ./local-path.yaml
    # Download this file first: standard-install.yaml of the Gateway API's release v1.6.3.
    - ./gateway-api.yaml
    - { file: ./traefik.yaml, namespace: traefik }
    - { file: ./hello.yaml, namespace: hello }
  hosts:
    - { name: cp-0, address: 10.0.0.11, roles: [control-plane] }
    - { name: worker-0, address: 10.0.0.21, roles: [worker] }
