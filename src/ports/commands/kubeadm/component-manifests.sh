#!/bin/sh
# Prints `NAME|BASE64` for each control plane manifest that kubeadm generates from the configuration on stdin.
# Arguments: the stamp of the cached manifests, whether patches follow the configuration, then the folders on which the manifests depend.
# If the stamp is still the same, the script exits with 77 and does not run kubeadm.
. ../lib/kubeadm-dry-run.sh
. ../lib/proxy.sh
find_kubeadm
known=$1
patched=$2
shift 2
for authority do
  if [ -d "$authority" ]; then stamp=$stamp+; else stamp=$stamp-; fi
done
[ "$stamp" != "$known" ] || exit 77
take_config "$patched"
# kubeadm would pass the proxy on to the components, and their requests to the cluster would go through it.
manifest_has_proxy || forget_proxy
make_manifests control-plane all
printf '%s\n' "$stamp" >&2
for file in "$folder"/*.yaml; do
  name=${file##*/}
  manifest=$(base64 -w0 "$file") || exit 74
  printf '%s|%s\n' "${name%.yaml}" "$manifest"
done
