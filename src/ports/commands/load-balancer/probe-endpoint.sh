#!/bin/sh
# Probes an API endpoint, and prints one line with the result (see probeEndpoint in load-balancer.ts).
# Arguments: the host, the port, both as `host:port`, and the file of the CA.

# The name is resolved first, so that an unreachable name server is not mistaken for an unreachable load balancer.
case $1 in
  *:*) ;;
  *[!0-9.]*)
    timeout 5 getent ahosts "$1" >/dev/null 2>&1
    case $? in
      0 | 126 | 127) ;;
      124)
        echo 'unreachable|no name server answers for its name'
        exit 0
        ;;
      2)
        echo 'unreachable|nobody knows its name'
        exit 0
        ;;
      *)
        echo 'getent cannot tell' >&2
        exit 74
        ;;
    esac
    ;;
esac

why=$(timeout 2 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2" 2>&1)
code=$?
if [ $code -eq 124 ]; then
  echo timed-out
  exit 0
fi
# bash exits with 1 when the connection fails. A higher exit code is a local error, and says nothing about the endpoint.
if [ $code -gt 1 ]; then
  printf '%s\n' "$why" >&2
  exit 74
fi
if [ $code -ne 0 ]; then
  case $why in
    *refused* | *reset*) echo refused ;;
    *'timed out'*) echo timed-out ;;
    *)
      why=$(printf %s "$why" | head -n 1 | tr -d '|')
      printf 'unreachable|%.120s\n' "${why##*: }"
      ;;
  esac
  exit 0
fi

# `-quiet` makes openssl wait for the answer after its input has ended.
answer=$(
  printf 'GET /readyz HTTP/1.0\r\n\r\n' |
    timeout 3 openssl s_client -connect "$3" -quiet -CAfile "$4" -partial_chain -verify_return_error 2>/dev/null |
    head -n 1
) || exit 74
case $answer in
  HTTP/*' 200'*) echo answers ;;
  HTTP/*' 401'* | HTTP/*' 403'*) echo 'answers|denied' ;;
  HTTP/*) echo not-ready ;;
  *) echo silent ;;
esac
