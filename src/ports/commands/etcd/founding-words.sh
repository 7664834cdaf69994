#!/bin/sh
. ../lib/founding.sh
founders
[ -n "$pids" ] || tail -n 20 "$founding_log" || exit 74
