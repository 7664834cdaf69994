spec:
  containers:
    - name: kube-scheduler
      resources:
        requests:
          cpu: 150m
