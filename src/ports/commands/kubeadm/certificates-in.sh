#!/bin/sh
# Prints `PATH|BASE64` with the first certificate of each file.
# Arguments: paths of certificates, of keys with certificates, and of kubeconfigs.
. ../lib/look-at-all.sh

# Prints the first certificate on stdin. A PEM block is skipped if another block begins inside it, so that a private key is never printed.
first_certificate() {
  awk '
    { sub(/\r$/, "") }
    /^-----BEGIN CERTIFICATE-----$/ { inside = 1; block = $0; next }
    inside && /^-----END CERTIFICATE-----$/ { print block; print; exit }
    !/^[A-Za-z0-9+\/=]+$/ { inside = 0 }
    inside { block = block "\n" $0 }'
}

look_at_all "$@" || exit
for path do
  [ -f "$path" ] || continue
  case $path in
    *.conf) certificate=$(sed -n 's/^ *client-certificate-data: *//p' "$path" | head -n 1 | base64 -d 2>/dev/null | first_certificate) ;;
    *) certificate=$(first_certificate <"$path") ;;
  esac || exit 74
  [ -n "$certificate" ] || continue
  certificate=$(printf '%s\n' "$certificate" | base64 -w0) || exit 74
  printf '%s|%s\n' "$path" "$certificate"
done
exit 0
