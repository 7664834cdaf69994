# KWOK's stages play the kubelets and a CSI attacher. Each acts once, so a status that a test sets afterwards stays.
apiVersion: config.kwok.x-k8s.io/v1alpha1
kind: KwokConfiguration
options: { podPlayStageParallelism: 32, nodePlayStageParallelism: 4, podsOnNodeSyncParallelism: 1 }
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: { name: node-registers }
spec:
  resourceRef: { apiGroup: v1, kind: Node }
  selector:
    matchExpressions:
      - { key: .status.conditions, operator: DoesNotExist }
  next:
    statusTemplate: |
      allocatable: { cpu: "64", memory: 256Gi, pods: "250" }
      capacity: { cpu: "64", memory: 256Gi, pods: "250" }
      conditions:
        - { type: Ready, status: "True", lastHeartbeatTime: {{ Now | Quote }}, lastTransitionTime: {{ Now | Quote }} }
---
# A pod with the annotation `test/ready: "False"` runs, but does not become ready.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: { name: pod-starts }
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - { key: .status.phase, operator: In, values: [Pending] }
  delay: { durationMilliseconds: 500 }
  next:
    statusTemplate: |
      {{ $ready := or (index (or .metadata.annotations dict) "test/ready") "True" }}
      phase: Running
      conditions:
        - { type: Ready, status: {{ $ready | Quote }}, lastTransitionTime: {{ Now | Quote }} }
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: { name: pod-stops }
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - { key: .metadata.deletionTimestamp, operator: Exists }
  delay: { durationMilliseconds: 300 }
  next: { delete: true }
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: { name: volume-attaches }
spec:
  resourceRef: { apiGroup: storage.k8s.io/v1, kind: VolumeAttachment }
  selector:
    matchExpressions:
      - { key: .status.attached, operator: NotIn, values: ["true"] }
  next:
    statusTemplate: "attached: true"
