#!/bin/sh
# Completes an interrupted exchange-control-plane.sh with the prepared programs and manifests. The script must exit at the first failure, so that the next boot
# runs it again.
# Arguments: UNITS FOLDER PROGRAMS, as those of exchange-control-plane.sh.
umask 077
units=$1
folder=$2
programs=$3
unfinished=$0
. ../lib/unfinished.sh
. ../lib/place-manifest.sh
. ../lib/new-programs.sh
use_programs || exit 1
for component in etcd kube-apiserver kube-controller-manager kube-scheduler; do
  [ ! -s "$folder/$component.yaml" ] || place "$folder/$component.yaml" "/etc/kubernetes/manifests/$component.yaml" || exit 1
done
# The kubelet is restarted, because it may still be running the old binary.
systemctl --no-block restart kubelet.service
end_unfinished
