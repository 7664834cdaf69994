#!/bin/sh
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
. ../lib/end-slices.sh
. ../lib/remove-rules.sh
own_cgroups
end_slices
remove_rules kubelet no
exit 0
