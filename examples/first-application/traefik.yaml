# Traefik serves one Gateway for all namespaces, at a LoadBalancer address.
apiVersion: v1
kind: Namespace
metadata: { name: traefik }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: traefik }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: traefik }
rules:
  - apiGroups: ["", discovery.k8s.io]
    resources: [configmaps, endpointslices, namespaces, pods, secrets, services]
    verbs: [get, list, watch]
  - apiGroups: [gateway.networking.k8s.io]
    resources: ["*"]
    verbs: [get, list, watch]
  - apiGroups: [gateway.networking.k8s.io]
    resources: ["*/status"]
    verbs: [update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: traefik }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: traefik }
subjects: [{ kind: ServiceAccount, name: traefik, namespace: traefik }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: traefik }
spec:
  replicas: 2
  selector: { matchLabels: { app: traefik } }
  template:
    metadata: { labels: { app: traefik } }
    spec:
      serviceAccountName: traefik
      securityContext: { runAsUser: 65532, runAsNonRoot: true }
      containers:
        - name: traefik
          image: docker.io/library/traefik:v3.7.1
          args:
            - --entryPoints.web.address=:8000
            - --providers.kubernetesGateway.statusAddress.service.name=traefik
            - --providers.kubernetesGateway.statusAddress.service.namespace=traefik
            - --global.checkNewVersion=false
          resources: { requests: { cpu: 100m, memory: 64Mi } }
          readinessProbe: { tcpSocket: { port: 8000 } }
---
apiVersion: v1
kind: Service
metadata: { name: traefik }
spec:
  type: LoadBalancer
  selector: { app: traefik }
  ports: [{ name: web, port: 80, targetPort: 8000 }]
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: { name: traefik }
spec: { controllerName: traefik.io/gateway-controller }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: web }
spec:
  gatewayClassName: traefik
  # Traefik matches a listener to its entry point by the port.
  listeners: [{ name: web, protocol: HTTP, port: 8000, allowedRoutes: { namespaces: { from: All } } }]
