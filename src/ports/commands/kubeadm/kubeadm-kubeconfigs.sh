#!/bin/sh
# Makes kubeadm create the kubeconfigs that are missing.
# Arguments: the CAs that they are to trust, in base64, or nothing for kubeadm's choice; then the names of kubeconfigs.
. ../lib/flush.sh
. ../lib/kubeadm-config.sh
trusted=$1
shift
for name do
  # An empty file counts as missing, because a container's mount creates an empty file where none exists.
  [ -s "/etc/kubernetes/$name.conf" ] || rm -f -- "/etc/kubernetes/$name.conf"
  kubeadm init phase kubeconfig "$name" --config "$config" 2>&1 || exit $?
  # That phase dates the certificate from the beginning of its CA, so `certificates renew` would take it for old. A renewal dates it from now.
  kubeadm certs renew "$name.conf" --config "$config" 2>&1 || exit $?
  [ -z "$trusted" ] || sed -i "s|^\( *certificate-authority-data: \).*|\1$trusted|" "/etc/kubernetes/$name.conf" || exit 1
  flush "/etc/kubernetes/$name.conf" /etc/kubernetes || exit 1
done
