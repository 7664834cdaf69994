# The example of etcd's page “Running etcd clusters as a Kubernetes StatefulSet”, without TLS, with the lab's image and storage class.
apiVersion: v1
kind: Service
metadata: { name: page }
spec:
  type: ClusterIP
  clusterIP: None
  selector: { app: page }
  publishNotReadyAddresses: true
  ports:
    - { name: etcd-client, port: 2379 }
    - { name: etcd-server, port: 2380 }
    - { name: etcd-metrics, port: 8080 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: page }
spec:
  serviceName: page
  replicas: 3
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  selector: { matchLabels: { app: page } }
  template:
    metadata:
      labels: { app: page }
      annotations: { serviceName: page }
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector: { matchExpressions: [{ key: app, operator: In, values: [page] }] }
              topologyKey: kubernetes.io/hostname
      containers:
        - name: etcd
          image: registry.k8s.io/etcd:TAG
          imagePullPolicy: IfNotPresent
          ports:
            - { name: etcd-client, containerPort: 2379 }
            - { name: etcd-server, containerPort: 2380 }
            - { name: etcd-metrics, containerPort: 8080 }
          readinessProbe:
            httpGet: { path: /readyz, port: 8080 }
            initialDelaySeconds: 10
            periodSeconds: 5
            timeoutSeconds: 5
            successThreshold: 1
            failureThreshold: 30
          livenessProbe:
            httpGet: { path: /livez, port: 8080 }
            initialDelaySeconds: 15
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          env:
            - { name: K8S_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: HOSTNAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: SERVICE_NAME, valueFrom: { fieldRef: { fieldPath: "metadata.annotations['serviceName']" } } }
            - { name: ETCDCTL_ENDPOINTS, value: $(HOSTNAME).$(SERVICE_NAME):2379 }
            - { name: URI_SCHEME, value: http }
          command: [/usr/local/bin/etcd]
          args:
            - --name=$(HOSTNAME)
            - --data-dir=/data
            - --wal-dir=/data/wal
            - --listen-peer-urls=$(URI_SCHEME)://0.0.0.0:2380
            - --listen-client-urls=$(URI_SCHEME)://0.0.0.0:2379
            - --advertise-client-urls=$(URI_SCHEME)://$(HOSTNAME).$(SERVICE_NAME):2379
            - --initial-cluster-state=new
            - --initial-cluster-token=etcd-$(K8S_NAMESPACE)
            - --initial-cluster=page-0=$(URI_SCHEME)://page-0.$(SERVICE_NAME):2380,page-1=$(URI_SCHEME)://page-1.$(SERVICE_NAME):2380,page-2=$(URI_SCHEME)://page-2.$(SERVICE_NAME):2380
            - --initial-advertise-peer-urls=$(URI_SCHEME)://$(HOSTNAME).$(SERVICE_NAME):2380
            - --listen-metrics-urls=http://0.0.0.0:8080
          volumeMounts: [{ name: etcd-data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: etcd-data }
      spec:
        storageClassName: local
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 1Gi } }
