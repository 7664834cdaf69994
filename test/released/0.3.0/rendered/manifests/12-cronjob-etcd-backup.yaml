apiVersion: batch/v1
kind: CronJob
metadata:
  name: etcd-backup
  namespace: shop
  labels:
    app.kubernetes.io/name: etcd
    app.kubernetes.io/instance: etcd
    app.kubernetes.io/managed-by: keelson
    app.kubernetes.io/component: backup
    keelson.dev/etcd: etcd
spec:
  schedule: 0 0,6,12,18 * * *
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 1
  jobTemplate:
    metadata:
      labels:
        app.kubernetes.io/name: etcd
        app.kubernetes.io/instance: etcd
        app.kubernetes.io/managed-by: keelson
        app.kubernetes.io/component: backup
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 21600
      template:
        metadata:
          labels:
            app.kubernetes.io/name: etcd
            app.kubernetes.io/instance: etcd
            app.kubernetes.io/managed-by: keelson
            app.kubernetes.io/component: backup
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 65534
            runAsGroup: 65534
            fsGroup: 65534
            seccompProfile:
              type: RuntimeDefault
          initContainers:
            - name: choose
              image: registry.example.com/tools:1
              imagePullPolicy: IfNotPresent
              command:
                - sh
                - /etc/keelson/backup/job
                - choose
              env:
                - name: SCHEME
                  value: https
                - name: ETCDCTL_ENDPOINTS
                  value: https://etcd:2379
                - name: ETCDCTL_KEY
                  value: /etc/etcd/certs/client/tls.key
                - name: ETCDCTL_CERT
                  value: /etc/etcd/certs/client/tls.crt
                - name: ETCDCTL_CACERT
                  value: /etc/etcd/certs/client/ca.crt
                - name: TMPDIR
                  value: /work
              volumeMounts:
                - name: work
                  mountPath: /work
                - name: backup
                  mountPath: /etc/keelson/backup
                  readOnly: true
                - name: etcd-client-tls
                  mountPath: /etc/etcd/certs/client
                  readOnly: true
              resources:
                requests:
                  cpu: 50m
                  memory: 128Mi
              terminationMessagePolicy: FallbackToLogsOnError
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop:
                    - ALL
            - name: snapshot
              image: quay.io/coreos/etcd:v3.6.8
              imagePullPolicy: IfNotPresent
              command:
                - /usr/local/bin/etcdctl
              args:
                - snapshot
                - save
                - /work/etcd.db
              volumeMounts:
                - name: work
                  mountPath: /work
                - name: work
                  mountPath: /etc/hosts
                  subPath: hosts
                  readOnly: true
                - name: etcd-client-tls
                  mountPath: /etc/etcd/certs/client
                  readOnly: true
              env:
                - name: SCHEME
                  value: https
                - name: ETCDCTL_ENDPOINTS
                  value: https://etcd:2379
                - name: ETCDCTL_KEY
                  value: /etc/etcd/certs/client/tls.key
                - name: ETCDCTL_CERT
                  value: /etc/etcd/certs/client/tls.crt
                - name: ETCDCTL_CACERT
                  value: /etc/etcd/certs/client/ca.crt
              resources:
                requests:
                  cpu: 50m
                  memory: 128Mi
              terminationMessagePolicy: FallbackToLogsOnError
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop:
                    - ALL
            - name: restore
              image: quay.io/coreos/etcd:v3.6.8
              imagePullPolicy: IfNotPresent
              command:
                - /usr/local/bin/etcdutl
              args:
                - snapshot
                - restore
                - /work/etcd.db
                - --data-dir=/work/restored
                - --name=restored
                - --initial-cluster=restored=http://127.0.0.1:2380
                - --initial-advertise-peer-urls=http://127.0.0.1:2380
              volumeMounts:
                - name: work
                  mountPath: /work
              resources:
                requests:
                  cpu: 50m
                  memory: 128Mi
              terminationMessagePolicy: FallbackToLogsOnError
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop:
                    - ALL
            - name: restored
              image: quay.io/coreos/etcd:v3.6.8
              imagePullPolicy: IfNotPresent
              command:
                - /usr/local/bin/etcd
              args:
                - --data-dir=/work/restored
                - --name=restored
                - --initial-cluster=restored=http://127.0.0.1:2380
                - --initial-advertise-peer-urls=http://127.0.0.1:2380
                - --listen-peer-urls=http://127.0.0.1:2380
                - --listen-client-urls=http://127.0.0.1:2379
                - --advertise-client-urls=http://127.0.0.1:2379
                - --quota-backend-bytes=4294967296
              volumeMounts:
                - name: work
                  mountPath: /work
              resources:
                requests:
                  cpu: 50m
                  memory: 128Mi
              terminationMessagePolicy: FallbackToLogsOnError
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop:
                    - ALL
              restartPolicy: Always
          containers:
            - name: send
              image: registry.example.com/tools:1
              imagePullPolicy: IfNotPresent
              command:
                - sh
                - /etc/keelson/backup/job
                - send
              env:
                - name: SCHEME
                  value: https
                - name: ETCDCTL_ENDPOINTS
                  value: https://etcd:2379
                - name: ETCDCTL_KEY
                  value: /etc/etcd/certs/client/tls.key
                - name: ETCDCTL_CERT
                  value: /etc/etcd/certs/client/tls.crt
                - name: ETCDCTL_CACERT
                  value: /etc/etcd/certs/client/ca.crt
                - name: TMPDIR
                  value: /work
              volumeMounts:
                - name: work
                  mountPath: /work
                - name: backup
                  mountPath: /etc/keelson/backup
                  readOnly: true
                - name: etcd-client-tls
                  mountPath: /etc/etcd/certs/client
                  readOnly: true
              resources:
                requests:
                  cpu: 50m
                  memory: 128Mi
              terminationMessagePolicy: FallbackToLogsOnError
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop:
                    - ALL
          volumes:
            - name: work
              emptyDir: {}
            - name: backup
              projected:
                sources:
                  - secret:
                      name: etcd-backup
                      items:
                        - key: job
                          path: job
                        - key: settings
                          path: settings
                        - key: recipients
                          path: recipients
                        - key: cluster.yaml
                          path: cluster.yaml
                  - secret:
                      name: etcd-backup
                      items:
                        - key: s3-1
                          path: access/s3-1
                      optional: true
            - name: etcd-client-tls
              projected:
                sources:
                  - secret:
                      name: etcd-client-tls
                  - configMap:
                      name: etcd-trust
                      optional: true
