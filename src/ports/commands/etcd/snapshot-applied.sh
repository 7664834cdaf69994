#!/bin/sh
# Prints `applied` if the member in the bootstrap container has stored the leader's snapshot. Waits for a second, unless the member serves without a snapshot.
. ../lib/founding.sh
for _ in 1 2 3 4 5 6 7 8 9 10; do
  case $(grep -s -m 1 -o -F -e '"applied snapshot"' -e '"ready to serve client requests"' "$founding_log") in
    *snapshot*) exec echo applied ;;
    ?*) exit 0 ;;
  esac
  sleep 0.1
done
