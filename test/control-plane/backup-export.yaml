apiVersion: v1
kind: Namespace
metadata: { name: shop, labels: { team: sales } }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: robot }
---
apiVersion: v1
kind: Secret
metadata: { name: robot, annotations: { kubernetes.io/service-account.name: robot } }
type: kubernetes.io/service-account-token
stringData: { token: old }
---
apiVersion: v1
kind: Secret
metadata: { name: sh.helm.release.v1.shop.v1, labels: { owner: helm, version: "1" } }
type: helm.sh/release.v1
stringData: { release: H4sI }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: words }
data: { "on": "no", mode: "0o17", script: "keelson apply\n\n  indented \n\n", blank: " \n", colour: "\e[0m\r\n" }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: tab }
data: { text: "\tfirst\nsecond\n" }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: controls }
data: { text: "a\u2028b\n" }
---
apiVersion: v1
kind: Service
metadata: { name: db }
spec: { clusterIP: None, selector: { app: db } }
---
apiVersion: v1
kind: Service
metadata: { name: web }
spec: { type: NodePort, selector: { app: web }, ports: [{ port: 80, nodePort: 30080 }] }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: disk }
spec:
  capacity: { storage: 1Mi }
  accessModes: [ReadWriteOnce]
  hostPath: { path: /srv/db }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db }
spec:
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Delete }
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec: { containers: [{ name: db, image: db }] }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Mi } } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec: { containers: [{ name: web, image: web }] }
---
apiVersion: batch/v1
kind: Job
metadata: { name: pending }
spec:
  template:
    spec: { restartPolicy: Never, containers: [{ name: job, image: job }] }
---
apiVersion: batch/v1
kind: Job
metadata: { name: done }
spec:
  completions: 0
  template:
    spec: { restartPolicy: Never, containers: [{ name: job, image: job }] }
---
apiVersion: v1
kind: Pod
metadata: { name: alone }
spec: { containers: [{ name: alone, image: alone }] }
---
apiVersion: example.com/v1
kind: Cart
metadata: { name: one }
spec: { id: 9007199254740993 }
---
apiVersion: example.com/v1
kind: Order
metadata: { name: one }
