#!/bin/sh
# Prints the first line about damaged data from the end of etcd's newest log. Prints nothing if the data is newer than the log.
# Arguments: the messages as an extended regular expression, and etcd's data directory.
# shellcheck disable=SC2012
log=$(ls -t /var/log/pods/kube-system_etcd-*/etcd/*.log 2>/dev/null | head -n 1)
[ -n "$log" ] && [ "$log" -nt "$2/member" ] || exit 0
tail -c 262144 -- "$log" | grep -aEm 1 -e "$1" | sed 's/^[^ ]* std[a-z]* [FP] //' | cut -c 1-2000
exit 0
