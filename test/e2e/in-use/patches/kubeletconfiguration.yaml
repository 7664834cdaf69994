maxPods: 150
