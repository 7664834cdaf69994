# shellcheck shell=sh
# server_is_ready ADDRESS:PORT succeeds if that API server is ready. A server that refuses anonymous requests (401, 403) also counts as ready.
# openssl verifies nothing here. It would still load the system's CAs, which takes ten times the CPU time of the rest, while the server needs it to start.
server_is_ready() {
  case $(printf 'GET /readyz HTTP/1.0\r\n\r\n' | timeout 3 openssl s_client -connect "$1" -quiet -no-CAfile -no-CApath 2>/dev/null | head -n 1) in
    *' 200'* | *' 40'[13]*) return 0 ;;
  esac
  return 1
}
