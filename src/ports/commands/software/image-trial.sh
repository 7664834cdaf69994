#!/bin/sh
# Asks registries for images, without downloading them (see image-trial.ts for the output).
# Arguments: the proxy's variables, `listed` or `unlisted`, then URLs.
proxy=$1 images=$2
shift 2
eval "set -a
$proxy
set +a"

# Only containerd knows what its owner's proxy or mirrors reach, and which images it has while it is stopped.
if { [ -z "$proxy" ] && systemctl show containerd.service -p Environment -p EnvironmentFiles 2>/dev/null | grep -qiE 'https?_proxy|^EnvironmentFiles=.'; } ||
  grep -rLs --include=hosts.toml keelson /etc/containerd/certs.d /etc/docker/certs.d | grep -q . ||
  { [ "$images" = unlisted ] && [ -d /var/lib/containerd/io.containerd.content.v1.content/blobs ]; }; then
  exit 0
fi

# request ARGUMENT... sets `$answer`, `$code` and `$next`, the target of a redirect. It fails if the server does not answer.
# No request has an account's credentials, so the certificate does not matter. containerd verifies it later.
request() {
  answer=$(printf '%s\n' "${token:+header = \"Authorization: Bearer $token\"}" |
    curl -q --config - --silent --insecure --globoff --proto =http,https --max-time 10 --write-out '\n%{http_code} %{redirect_url}' "$@") || return
  next=${answer##*"
"}
  code=${next%% *} next=${next#* }
}

# fails WORD URL prints the word, and the URL's host.
fails() {
  host=${2#*://}
  host=${host%%[/?#]*}
  echo "$1 ${host##*@}"
}

challenge() {
  printf '%s\n' "$answer" | sed -n "s/^www-authenticate: *bearer.*[ ,]$1=\"\([^\"]*\)\".*/\1/Ip" | sed 1q
}

# get_token URL gets the token that the registry's challenge offers to anybody. Otherwise it prints why not, and fails.
get_token() {
  realm=$(challenge realm)
  if [ -n "$realm" ]; then
    request --location --get --data-urlencode "service=$(challenge service)" --data-urlencode "scope=$(challenge scope)" --url "$realm" || code=silent
    case $code in
      silent | 429 | 5??)
        fails "$code" "$realm"
        return 1
        ;;
    esac
    token=$(printf '%s\n' "$answer" | sed -n 's/.*"\(access_\)\{0,1\}token" *: *"\([A-Za-z0-9._~+\/=-]*\)".*/\2/p' | sed 1q)
  fi
  [ -z "$token" ] || return 0
  fails 401 "$1"
  return 1
}

# The script follows redirects itself, because a token is only for the server that has asked for it.
ask_for_manifest() {
  target=$1
  for _ in 1 2 3 4 5 6 7 8; do
    at=$target
    request --head --url "$at" \
      --header 'Accept: application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.docker.distribution.manifest.v2+json, */*' ||
      code=silent
    case $code:$token in
      3??:*) target=${next:-$at} token='' ;;
      401:) get_token "$at" || return 0 ;;
      40[13]:?*) code=401 && break ;;
      silent:* | 40[347]:* | 429:* | 5??:*) break ;;
      *) echo answers && return ;;
    esac
  done
  fails "$code" "$at"
}

ask() {
  token=''
  if command -v curl >/dev/null; then
    case $1 in
      */manifests/*) ask_for_manifest "$1" && return ;;
    esac
    request --head --url "$1" || code=silent
    case $code in
      silent | 5??) fails "$code" "$1" ;;
      *) echo answers ;;
    esac
    return
  fi
  [ -z "$proxy" ] || return 0
  server=${1#*://}
  server=${server%%/*}
  case $server:$1 in
    *:[0-9]*:http*://*) port=${server##*:} server=${server%:*} ;;
    *:http://*) port=80 ;;
    *) port=443 ;;
  esac
  server=${server#[}
  if timeout 10 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "${server%]}" "$port" 2>/dev/null; then echo answers; else fails silent "$1"; fi
}

for url do
  echo "$url $(ask "$url")" &
done
wait
