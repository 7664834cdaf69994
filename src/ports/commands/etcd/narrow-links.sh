#!/bin/sh
# Prints the addresses to which small packets arrive, and large ones do not.
# Arguments: etcd's peer port, then the addresses of other members.
port=$1
shift

# arrives ADDRESS LENGTH_AS_ESCAPES LENGTH sends a TLS record of zeros. etcd rejects it only after it has received all of it, and logs that.
arrives() {
  timeout 2 bash -c 'exec 3<>"/dev/tcp/$0/$1" && printf "\x16\x03\x01$2" >&3 && head -c "$3" /dev/zero >&3 && head -c 1 <&3' "$1" "$port" "$2" "$3" >/dev/null 2>&1
}

# This size fills a packet at any MTU.
large() { arrives "$1" '\x3e\x80' 16000; }

for address do
  # A busy member may be late by chance, so the large record is sent twice.
  large "$address" || ! arrives "$address" '\x00\x40' 64 || large "$address" || echo "$address" &
done
wait
