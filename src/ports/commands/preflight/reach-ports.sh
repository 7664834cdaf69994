#!/bin/bash
# Runs reach-peers.sh for several ports in parallel, and prefixes each line of output with the port.
# Arguments: the text of reach-peers.sh, then for each port a count, followed by that many arguments for reach-peers.sh.
search=$1
shift
while [ $# -gt 0 ]; do
  count=$1
  own=("${@:2:count}")
  shift $((count + 1))
  # The output for each port is printed in one piece, so that the lines of different ports do not mix.
  {
    found=$(bash -c "$search" bash "${own[@]}")
    printf '%s\n' "$found" | sed "s/^/${own[2]}|/"
  } &
done
wait
exit 0
