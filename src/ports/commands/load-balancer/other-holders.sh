#!/bin/sh
# Prints `other=MAC` for each other machine that answers ARP for an IPv4 address of this machine.
# Argument: an address of this machine.
case $1 in
  *:*) exit 0 ;;
esac
command -v perl >/dev/null || exit 0
interface=$(ip -o addr show to "$1" 2>/dev/null | sed -n 's/^[0-9]*: \([^ ]*\) .*/\1/p' | head -n 1)
card=$(ip -o link show dev "$interface" 2>/dev/null | sed -n 's/^\([0-9]*\): .*link.ether \([^ ]*\) .*/\1 \2/p')
# shellcheck disable=SC2086
set -- "$1" $card
[ $# = 3 ] || exit 0

# Sends two ARP probes, and prints the MAC address of each reply.
ask() {
  perl -e '
    ($index, $mac, $address) = @ARGV;
    $mac = pack("H12", $mac =~ tr/://dr);
    $target = pack("C4", split(/[.]/, $address));
    $arp = unpack("S", pack("n", 0x806));
    socket(S, 17, 3, $arp) or exit 0;
    $to = pack("SSiSCCa8", 17, $arp, $index, 1, 0, 6, "\xff" x 6);
    bind(S, $to) or exit 0;
    $| = 1;
    $SIG{ALRM} = sub { exit };
    alarm(1);
    for (1, 2) {
      send(S, "\xff" x 6 . $mac . pack("nnnCCn", 0x806, 1, 0x800, 6, 4, 1) . $mac . "\0" x 10 . $target, 0, $to);
      while (vec($ready = "", fileno(S), 1) = 1, select($ready, undef, undef, 0.2)) {
        recv(S, $packet, 100, 0);
        print "other=", join(":", unpack("(H2)6", substr($packet, 22, 6))), "\n"
          if substr($packet, 12, 2) eq "\x08\x06" && substr($packet, 20, 2) eq "\0\2" && substr($packet, 28, 4) eq $target;
      }
    }' "$2" "$3" "$1" 2>/dev/null
}
# Replies from this machine's other network cards are left out.
ask "$@" | sort -u | while read -r line; do
  ip -o link 2>/dev/null | grep -qF " ${line#other=} " || echo "$line"
done
exit 0
