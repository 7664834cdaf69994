apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  etcd: { topology: stacked }
  controlPlane:
    loadBalancer: { kind: local }
  namespaces:
    - name: shop
      editors: [serviceaccount:shop/deployer]
      serviceAccounts: [{ name: deployer, imagePullSecrets: [registry-login] }]
  hosts:
    - { name: cp-0, address: 10.77.0.20, roles: [control-plane] }
    - { name: cp-1, address: 10.77.0.21, roles: [control-plane] }
    - { name: cp-2, address: 10.77.0.22, roles: [control-plane] }
    - { name: worker-0, address: 10.77.0.30, roles: [worker] }
