# MetalLB announces addresses on the machines' own network, so it needs no BGP daemon.
frrk8s:
  enabled: false
