#!/bin/sh
# Replaces the kubelet and kubeadm with a new version on a machine without a control plane.
# Arguments: FOLDER PROGRAMS GONE_FLAGS, as those of exchange-control-plane.sh.
trap '' TERM INT HUP
folder=$1
programs=$2
gone_flags=$3
. ../lib/kubelet-flags.sh
. ../lib/new-programs.sh
copy_programs
# The obsolete flags are removed first, so that the new kubelet never gets them, even after an interruption. The old kubelet also works without them.
# shellcheck disable=SC2086
remove_flags $gone_flags || exit 74
systemctl stop kubelet.service
use_programs || exit 1
systemctl start kubelet.service
