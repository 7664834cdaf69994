#!/bin/sh
# Disables servers in the running haproxy. Does nothing without perl.
# Arguments: haproxy's socket, the backend, then its servers.
command -v perl >/dev/null || exit 0
timeout 2 perl -e '
  use Socket;
  socket(S, PF_UNIX, SOCK_STREAM, 0) && connect(S, sockaddr_un(shift)) or exit 0;
  $backend = shift;
  syswrite(S, join(";", map { "disable server $backend/$_" } @ARGV) . "\n");
  1 while <S>;' "$@"
exit 0
