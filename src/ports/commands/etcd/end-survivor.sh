#!/bin/sh
# Stops the temporary etcd that wake-survivor.sh has started, and deletes its copy of the data.
# Arguments: containerd's socket, etcd's data directory, and the name of the copy beside the data.
. ../lib/remove-tree.sh
. ../lib/founding.sh
socket=$1
end_founding
forget
remove "$2/$3"
