#!/bin/sh
# Prints `NAME VERSION` for each package of a node in which a binary is missing, or differs from its checksum.
export LC_ALL=C

has_damage() {
  grep -qE '^(missing|..5)[^/]*/(usr/|opt/cni/)?s?bin/|^(missing|..5)[^/]*/usr/lib(exec)?/cni/'
}

for name in kubelet kubeadm kubernetes-cni cri-tools containerd containerd.io runc containernetworking-plugins; do
  if command -v dpkg >/dev/null; then
    ! dpkg --verify "$name" 2>/dev/null | has_damage || dpkg-query -W -f '${Package} ${Version}\n' "$name"
  else
    ! rpm -V --nodeps "$name" 2>/dev/null | has_damage || rpm -q --qf '%{NAME} %{VERSION}-%{RELEASE}\n' "$name"
  fi
done
exit 0
