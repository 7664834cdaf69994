#!/bin/sh
# Prints `router=ID|ADDRESS` for each IPv4 VRRP router whose advertisement arrives.
# Arguments: the machine's address, and for how many seconds to listen.
case $1 in
  *:*) exit 0 ;;
esac
command -v perl >/dev/null || exit 0

# perl is the only program on every Debian that can listen to VRRP (protocol 112).
listen() {
  timeout "$2" perl -e '
    $| = 1;
    socket(S, 2, 3, 112) or exit 0;
    # Joins the group 224.0.0.18 on the interface with this address.
    setsockopt(S, 0, 35, pack("C8", 224, 0, 0, 18, split(/[.]/, $ARGV[0]))) or exit 0;
    while (defined(recv(S, $packet, 1500, 0))) {
      # A packet starts with its IP header. The low four bits of the first byte are the length of the header in 32-bit words.
      $header = 4 * (unpack("C", $packet) & 15);
      next if length($packet) < $header + 2;
      printf "router=%d|%s\n", unpack("x" . $header . "xC", $packet), join(".", unpack("x12C4", $packet));
    }' "$1"
  case $? in
    0 | 124) ;;
    # A failure kills the whole script, because the pipeline below would hide the exit code of this function.
    *) kill "$$" ;;
  esac
}
listen "$1" "$2" | sort -u | head -n 100
exit 0
