#!/bin/sh
# Installs packages with dnf, and reinstalls them if one is already installed.
# Arguments: packages.
. ../lib/proxy.sh
. ../lib/run-dnf.sh
use_proxy
export LC_ALL=C

said=$(run_dnf install "$@" 2>&1)
code=$?
printf '%s\n' "$said"
case $code:$said in
  0:*'is already installed.'*) run_dnf reinstall "$@" ;;
  *) exit $code ;;
esac
