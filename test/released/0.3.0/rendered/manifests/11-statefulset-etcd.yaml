apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
  namespace: shop
  labels:
    app.kubernetes.io/name: etcd
    app.kubernetes.io/instance: etcd
    app.kubernetes.io/managed-by: keelson
    keelson.dev/etcd: etcd
  annotations:
    keelson.dev/etcd-version: v3.6.8
spec:
  serviceName: etcd
  replicas: 3
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      partition: 3
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app: etcd
  template:
    metadata:
      labels:
        app.kubernetes.io/name: etcd
        app.kubernetes.io/instance: etcd
        app.kubernetes.io/managed-by: keelson
        app: etcd
      annotations:
        keelson.dev/issuers: Issuer/etcd-ca
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
        fsGroupChangePolicy: OnRootMismatch
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels:
                  app: etcd
              topologyKey: kubernetes.io/hostname
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: etcd
      containers:
        - name: etcd
          image: quay.io/coreos/etcd:v3.6.8
          imagePullPolicy: IfNotPresent
          command:
            - /usr/local/bin/etcd
          args:
            - --name=$(HOSTNAME)
            - --data-dir=/data
            - --wal-dir=/data/wal
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-client-urls=https://0.0.0.0:2379
            - --advertise-client-urls=https://$(HOSTNAME).$(SERVICE_NAME).$(K8S_NAMESPACE).svc:2379
            - --initial-advertise-peer-urls=https://$(HOSTNAME).$(SERVICE_NAME):2380
            - --initial-cluster-state=$(INITIAL_CLUSTER_STATE)
            - --initial-cluster-token=$(INITIAL_CLUSTER_TOKEN)
            - --initial-cluster=$(INITIAL_CLUSTER)
            - --listen-metrics-urls=http://0.0.0.0:8080
            - --client-cert-auth
            - --trusted-ca-file=$(ETCDCTL_CACERT)
            - --cert-file=$(ETCDCTL_CERT)
            - --key-file=$(ETCDCTL_KEY)
            - --peer-client-cert-auth
            - --peer-trusted-ca-file=/etc/etcd/certs/server/ca.crt
            - --peer-cert-file=/etc/etcd/certs/server/tls.crt
            - --peer-key-file=/etc/etcd/certs/server/tls.key
            - --quota-backend-bytes=4294967296
            - --auto-compaction-mode=periodic
            - --auto-compaction-retention=10m
            - --feature-gates=InitialCorruptCheck=true
          env:
            - name: K8S_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: HOSTNAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: SERVICE_NAME
              value: etcd
            - name: ETCDCTL_ENDPOINTS
              value: https://$(HOSTNAME).$(SERVICE_NAME):2379
            - name: ETCDCTL_KEY
              value: /etc/etcd/certs/client/tls.key
            - name: ETCDCTL_CERT
              value: /etc/etcd/certs/client/tls.crt
            - name: ETCDCTL_CACERT
              value: /etc/etcd/certs/client/ca.crt
          envFrom:
            - configMapRef:
                name: etcd-bootstrap
            - configMapRef:
                name: etcd-founded
                optional: true
          ports:
            - name: etcd-client
              containerPort: 2379
            - name: etcd-server
              containerPort: 2380
            - name: etcd-metrics
              containerPort: 8080
          resources:
            requests:
              cpu: 200m
              memory: 512Mi
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          startupProbe:
            httpGet:
              path: /livez
              port: 8080
            timeoutSeconds: 5
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe:
            httpGet:
              path: /readyz
              port: 8080
            timeoutSeconds: 5
            periodSeconds: 5
            successThreshold: 1
            failureThreshold: 30
          livenessProbe:
            httpGet:
              path: /livez
              port: 8080
            timeoutSeconds: 5
            periodSeconds: 10
            failureThreshold: 3
          volumeMounts:
            - name: etcd-data
              mountPath: /data
            - name: etcd-client-tls
              mountPath: /etc/etcd/certs/client
              readOnly: true
            - name: etcd-server-tls
              mountPath: /etc/etcd/certs/server
              readOnly: true
      volumes:
        - name: etcd-client-tls
          projected:
            sources:
              - secret:
                  name: etcd-client-tls
              - configMap:
                  name: etcd-trust
                  optional: true
        - name: etcd-server-tls
          projected:
            sources:
              - secret:
                  name: etcd-server-tls
              - configMap:
                  name: etcd-trust
                  optional: true
  volumeClaimTemplates:
    - metadata:
        name: etcd-data
      spec:
        accessModes:
          - ReadWriteOnce
        storageClassName: fast
        resources:
          requests:
            storage: 16Gi
