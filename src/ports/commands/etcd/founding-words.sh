#!/bin/sh
. ../lib/founding.sh
founders
[ -z "$pids" ] || exit 0
[ -r "$founding_log" ] || exit 74
# A panic states its reason first. The stack that follows is left out, because it can have any length.
sed -E '/^(goroutine [0-9]+ .*|runtime stack):$/,$d' "$founding_log" | tail -n 20
