#!/bin/sh
# Begins to send a file that peer-hold.sh keeps open to another machine, and does not wait for the end. Fails if the file is not held any more.
# Arguments: the two words that peer-hold.sh has printed, the other machine's address and port, a time limit in seconds, and the offset of the first byte.
exec 3<"/proc/$1/fd/3"
# The process may have ended, and another one with another file may have its id.
[ "$(stat -L -c %d:%i:%s /dev/fd/3)" = "$2" ] && command -v bash >/dev/null || exit 1
# The other machine begins to listen only after this script has ended. A firewall that drops packets blocks a connect for minutes, so a timer ends the tries.
# shellcheck disable=SC2016
timeout "$5" bash -c '{ sleep 10; kill $$; } 3<&- & until exec 4>"/dev/tcp/$0/$1"; do sleep 0.05; done; kill $!; exec tail -c "+$2" <&3 >&4' \
  "$3" "$4" $(($6 + 1)) </dev/null >/dev/null 2>&1 &
