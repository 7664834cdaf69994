#!/bin/sh
# Replaces the CAs in kubeconfigs. sed writes a new file with the same mode, and renames it.
# Arguments: the CAs in base64, then the files.
. ../lib/flush.sh
trusted=$1
shift
sed -i "s|^\( *certificate-authority-data: *\).*|\1$trusted|" -- "$@" && flush "$@" "${1%/*}"
