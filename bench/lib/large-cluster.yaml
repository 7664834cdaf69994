# The originals of a large cluster's objects. Each copy gets other numbers in worker-0, team-0, app-0 and replica-0.
apiVersion: v1
kind: Node
metadata:
  name: worker-0
  labels: { kubernetes.io/hostname: worker-0, kubernetes.io/os: linux, kubernetes.io/arch: amd64, topology.kubernetes.io/zone: a }
  annotations: { node.alpha.kubernetes.io/ttl: "0", volumes.kubernetes.io/controller-managed-attach-detach: "true" }
spec: { podCIDR: 10.128.0.0/24 }
status:
  capacity: &resources { cpu: "64", memory: 256Gi, ephemeral-storage: 900Gi, pods: "110" }
  allocatable: *resources
  addresses: [{ type: InternalIP, address: 10.77.0.2 }, { type: Hostname, address: worker-0 }]
  conditions:
    - { type: MemoryPressure, status: "False", reason: KubeletHasSufficientMemory, message: kubelet has sufficient memory available }
    - { type: DiskPressure, status: "False", reason: KubeletHasNoDiskPressure, message: kubelet has no disk pressure }
    - { type: PIDPressure, status: "False", reason: KubeletHasSufficientPID, message: kubelet has sufficient PID available }
    - { type: Ready, status: "True", reason: KubeletReady, message: kubelet is posting ready status }
  nodeInfo: { kubeletVersion: v1.37.3, containerRuntimeVersion: "containerd://2.1.4", osImage: Debian GNU/Linux 13 (trixie) }
---
apiVersion: v1
kind: Namespace
metadata: { name: team-0 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: app-0, namespace: team-0 }
spec: { maxUnavailable: 2, selector: { matchLabels: { app.kubernetes.io/name: app-0 } } }
status: { observedGeneration: 1, disruptionsAllowed: 2, currentHealthy: 20, desiredHealthy: 18, expectedPods: 20 }
---
apiVersion: v1
kind: Pod
metadata:
  name: app-0-85c47b59d7-replica-0
  namespace: team-0
  labels:
    app.kubernetes.io/name: app-0
    app.kubernetes.io/instance: app-0-production
    app.kubernetes.io/version: 1.24.3
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: app-0-3.11.0
    pod-template-hash: 85c47b59d7
  annotations: { prometheus.io/scrape: "true", prometheus.io/port: "9090" }
  ownerReferences: [{ apiVersion: apps/v1, kind: ReplicaSet, name: app-0-85c47b59d7, uid: uid-of-app-0, controller: true }]
spec:
  nodeName: worker-0
  volumes: [{ name: config, configMap: { name: app-0 } }, { name: tmp, emptyDir: {} }]
  containers:
    - name: app
      image: registry.example.com/team-0/app-0:1.24.3
      env: [{ name: LOG_LEVEL, value: info }, { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }]
      ports: [{ name: http, containerPort: 8080 }, { name: metrics, containerPort: 9090 }]
      resources: { requests: { cpu: 100m, memory: 256Mi }, limits: { memory: 512Mi } }
      volumeMounts: [{ name: config, mountPath: /etc/app }, { name: tmp, mountPath: /tmp }]
      readinessProbe: { httpGet: { path: /ready, port: http } }
status:
  phase: Running
  hostIP: 10.77.0.2
  podIP: 10.128.0.2
  startTime: &then "2026-01-01T00:00:00Z"
  conditions:
    - { type: Initialized, status: "True", lastTransitionTime: *then }
    - { type: Ready, status: "True", lastTransitionTime: *then }
    - { type: ContainersReady, status: "True", lastTransitionTime: *then }
    - { type: PodScheduled, status: "True", lastTransitionTime: *then }
  containerStatuses:
    - name: app
      image: registry.example.com/team-0/app-0:1.24.3
      imageID: registry.example.com/team-0/app-0@sha256:5e7aff91bd62e19e53bbbbeda74e9e9eb671ebeb3e9eee5f2d4c074895da0cf4
      containerID: containerd://b8ee684d517ab165d42c2d00af58e5a83f7c635fa2f38118a876bca674942fe4
      ready: true
      started: true
      restartCount: 0
      state: { running: { startedAt: *then } }
