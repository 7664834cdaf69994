# The first application serves a page from a volume, under the name hello.example.com.
apiVersion: v1
kind: Namespace
metadata: { name: hello }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: pages }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Mi } } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: hello }
spec:
  selector: { matchLabels: { app: hello } }
  template:
    metadata: { labels: { app: hello } }
    spec:
      volumes: [{ name: pages, persistentVolumeClaim: { claimName: pages } }]
      containers:
        - name: hello
          image: docker.io/library/busybox:1.37.0
          command:
            - sh
            - -c
            - |
              trap exit TERM
              test -f /pages/index.html || echo "hello, first served by $(hostname)" >/pages/index.html
              httpd -f -p 8080 -h /pages & wait
          volumeMounts: [{ name: pages, mountPath: /pages }]
---
apiVersion: v1
kind: Service
metadata: { name: hello }
spec: { selector: { app: hello }, ports: [{ port: 80, targetPort: 8080 }] }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: hello }
spec:
  parentRefs: [{ name: web, namespace: traefik }]
  hostnames: [hello.example.com]
  rules: [{ backendRefs: [{ name: hello, port: 80 }] }]
