# The workloads of a cluster in use. They run on the two nodes with the label example.com/rack, whose values are a and b.
# Each shell traps SIGTERM, because a container's first process would ignore it and delay its machine's shutdown.
apiVersion: v1
kind: Namespace
metadata: { name: in-use }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: operator, namespace: in-use }
---
# The Deployment `shop` has a Service and a budget.
apiVersion: v1
kind: Service
metadata: { name: shop, namespace: in-use }
spec: { selector: { app: shop }, ports: [{ port: 80, targetPort: 8080 }] }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: shop, namespace: in-use }
spec: { minAvailable: 1, selector: { matchLabels: { app: shop } } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop, namespace: in-use }
spec:
  replicas: 2
  selector: { matchLabels: { app: shop } }
  template:
    metadata: { labels: { app: shop } }
    spec:
      tolerations: [{ key: node-role.kubernetes.io/control-plane, operator: Exists }]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{ matchExpressions: [{ key: example.com/rack, operator: Exists }] }]
      topologySpreadConstraints:
        - { maxSkew: 1, topologyKey: example.com/rack, whenUnsatisfiable: ScheduleAnyway, labelSelector: { matchLabels: { app: shop } } }
      containers:
        - name: shop
          image: keelson.dev/lab/busybox:1.35.0
          command: [sh, -c, "trap exit TERM; echo open >/tmp/index.html; httpd -f -p 8080 -h /tmp & wait"]
          resources: { requests: { cpu: 100m } }
          readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 }
          # The pod keeps serving until every kube-proxy has dropped its endpoint.
          lifecycle: { preStop: { sleep: { seconds: 5 } } }
---
# The DaemonSet `agent` requests the shop four times a second, and appends to a log on its machine. The log has the lines
# `start TIME`, `failed TIME DURATION` and `ok TIME DURATION`. Of a series of good answers only every eighth is logged.
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: agent, namespace: in-use }
spec:
  selector: { matchLabels: { app: agent } }
  template:
    metadata: { labels: { app: agent } }
    spec:
      tolerations: [{ operator: Exists }]
      volumes: [{ name: log, hostPath: { path: /var/log/in-use, type: DirectoryOrCreate } }]
      containers:
        - name: agent
          image: keelson.dev/lab/busybox:1.35.0
          # A pod without a request gets no CPU time on a busy computer, and would measure that.
          resources: { requests: { cpu: 200m } }
          volumeMounts: [{ name: log, mountPath: /log }]
          command:
            - sh
            - -c
            - |
              trap exit TERM
              log() { read -r now _ </proc/uptime; echo "$1 $now $2" >>/log/requests; }
              log start
              good=0
              curl -s --max-time 1 --rate 4/s -o /dev/null -w "%{stderr}%{http_code} %{time_total}\n" \
                "http://$SHOP_SERVICE_HOST/?n=[1-1000000]" 2>&1 >/dev/null |
                while read -r code took; do
                  if [ "$code" != 200 ]; then good=0; log failed "$took"; continue; fi
                  [ "$good" != 0 ] || log ok "$took"
                  good=$(( (good + 1) % 8 ))
                done &
              wait
---
# The StatefulSet `db` has a local volume in each rack, so its pods cannot move.
apiVersion: v1
kind: PersistentVolume
metadata: { name: db-a }
spec:
  storageClassName: in-use
  capacity: { storage: 1Mi }
  accessModes: [ReadWriteOnce]
  claimRef: { namespace: in-use, name: data-db-0 }
  local: { path: /srv/db }
  nodeAffinity:
    required: { nodeSelectorTerms: [{ matchExpressions: [{ key: example.com/rack, operator: In, values: [a] }] }] }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: db-b }
spec:
  storageClassName: in-use
  capacity: { storage: 1Mi }
  accessModes: [ReadWriteOnce]
  claimRef: { namespace: in-use, name: data-db-1 }
  local: { path: /srv/db }
  nodeAffinity:
    required: { nodeSelectorTerms: [{ matchExpressions: [{ key: example.com/rack, operator: In, values: [b] }] }] }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: db, namespace: in-use }
spec: { maxUnavailable: 1, selector: { matchLabels: { app: db } } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db, namespace: in-use }
spec:
  replicas: 2
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec:
      tolerations: [{ key: node-role.kubernetes.io/control-plane, operator: Exists }]
      containers:
        - name: db
          image: keelson.dev/lab/busybox:1.35.0
          command: [sh, -c, "trap exit TERM; sleep 1d & wait"]
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { storageClassName: in-use, accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Mi } } }
---
# The Deployment `operator` is a client of the API: it prints the ConfigMap `orders`. It tolerates every taint, so its
# replacement returns to the node that is being drained.
apiVersion: v1
kind: ConfigMap
metadata: { name: orders, namespace: in-use }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: operator, namespace: in-use }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view }
subjects: [{ kind: ServiceAccount, name: operator, namespace: in-use }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: operator, namespace: in-use }
spec:
  selector: { matchLabels: { app: operator } }
  template:
    metadata: { labels: { app: operator } }
    spec:
      tolerations: [{ operator: Exists }]
      nodeSelector: { example.com/rack: a }
      serviceAccountName: operator
      containers:
        - name: operator
          image: keelson.dev/lab/busybox:1.35.0
          workingDir: /var/run/secrets/kubernetes.io/serviceaccount
          command:
            - sh
            - -c
            - |
              trap exit TERM
              while true; do
                curl -sS --max-time 3 --cacert ca.crt -H "Authorization: Bearer $(cat token)" \
                  "https://kubernetes.default.svc/api/v1/namespaces/in-use/configmaps/orders?pretty=false"
                sleep 2
              done &
              wait
---
# The pod `debug` has no controller.
apiVersion: v1
kind: Pod
metadata: { name: debug, namespace: in-use }
spec:
  # It also stays while its node is away for more than five minutes.
  tolerations: [{ key: node-role.kubernetes.io/control-plane, operator: Exists }, { effect: NoExecute, operator: Exists }]
  nodeSelector: { example.com/rack: b }
  # The account `default` may not exist yet, and no controller would try again.
  serviceAccountName: operator
  containers:
    - { name: debug, image: "keelson.dev/lab/busybox:1.35.0", command: [sh, -c, "trap exit TERM; sleep 1d & wait"] }
---
# The Deployment `policy` is an admission webhook without a budget. It refuses pods with the label `forbidden`.
apiVersion: v1
kind: Service
metadata: { name: policy, namespace: in-use }
spec: { selector: { app: policy }, ports: [{ port: 443, targetPort: 8443 }] }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: policy, namespace: in-use }
data:
  haproxy.cfg: |
    global
      maxconn 50
      nbthread 1
      tune.bufsize 65536
    frontend policy
      mode http
      bind :8443 ssl crt /tls/policy.pem
      timeout client 10s
      option http-buffer-request
      option httpclose
      http-request set-var(txn.allowed) str(true)
      http-request set-var(txn.allowed) str(false) if { req.body,json_query('$.request.object.metadata.labels.forbidden') -m found }
      http-request return status 200 content-type application/json lf-file /usr/local/etc/haproxy/review.json
  review.json: |
    {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",
     "response": {"uid": "%[req.body,json_query('$.request.uid')]", "allowed": %[var(txn.allowed)]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: policy, namespace: in-use }
spec:
  replicas: 2
  selector: { matchLabels: { app: policy } }
  template:
    metadata: { labels: { app: policy } }
    spec:
      tolerations: [{ key: node-role.kubernetes.io/control-plane, operator: Exists }]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{ matchExpressions: [{ key: example.com/rack, operator: Exists }] }]
      topologySpreadConstraints:
        - { maxSkew: 1, topologyKey: example.com/rack, whenUnsatisfiable: ScheduleAnyway, labelSelector: { matchLabels: { app: policy } } }
      volumes: [{ name: config, configMap: { name: policy } }, { name: tls, secret: { secretName: policy } }]
      containers:
        - name: policy
          image: keelson.dev/lab/haproxy:2.6.12
          resources: { requests: { cpu: 50m } }
          volumeMounts: [{ name: config, mountPath: /usr/local/etc/haproxy }, { name: tls, mountPath: /tls }]
          readinessProbe: { tcpSocket: { port: 8443 }, periodSeconds: 1 }
          lifecycle: { preStop: { sleep: { seconds: 2 } } }
