# shellcheck shell=sh disable=SC2034,SC2154 # it shares variables with the program that takes it in

# --- Certificates of a company's CA
#
# kubeadm lets a certificate outlive its CA. So this `configure` replaces the one above.

# NAME. Fails if the certificate expires with its CA already.
configure() {
  usual=$(sed -n 's/^certificateValidityPeriod: "*\([0-9]*\)s"*$/\1/p' "$here/kubeadm.yaml")
  case $1 in
    *etcd*) issuer=etcd-ca ;;
    front-proxy-client) issuer=front-proxy-ca ;;
    *) issuer=ca ;;
  esac
  life=$(($(seconds_left $issuer) - 600))
  if [ $life -ge "$usual" ]; then
    life=$usual
  elif [ $life -lt $(($(seconds_left "$1") + 3600)) ]; then
    return 1
  fi
  config=$work/kubeadm.yaml
  sed "s/^certificateValidityPeriod: .*/certificateValidityPeriod: ${life}s/" "$here/kubeadm.yaml" >"$config" ||
    fail "$config cannot be written"
}

# NAME. Prints the seconds until a certificate or a CA expires.
seconds_left() {
  tr -d ' ",' <"$work/certificates" | awk -F : -v wanted="$1" '
    BEGIN { left = 0 }
    $1 == "name" { name = $2 }
    $1 == "residualTime" && name == wanted && $2 > 0 { left = $2 }
    END { print left }'
}
