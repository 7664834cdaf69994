# shellcheck shell=sh disable=SC2034,SC2154 # it shares variables with the program that takes it in

# --- Certificates of a company's CA
#
# kubeadm drops the API server's chain, and lets a certificate outlive its CA. So this `renew_by_kubeadm` replaces the one above.

. ../../ports/commands/lib/flush.sh

renew_by_kubeadm() {
  kubeadm certs check-expiration -o json --config "$here/kubeadm.yaml" >"$work/certificates" 2>"$work/why" ||
    fail "kubeadm does not tell when certificates end: $(why)"
  usual=$(sed -n 's/^certificateValidityPeriod: "*\([0-9]*\)s"*$/\1/p' "$here/kubeadm.yaml")
  for name in $(ending_soon); do
    case $name in
      *etcd*) issuer=etcd-ca ;;
      front-proxy-client) issuer=front-proxy-ca ;;
      *) issuer=ca ;;
    esac
    life=$(($(seconds_left $issuer) - 600))
    if [ $life -ge "$usual" ]; then
      life=$usual
    elif [ $life -lt $(($(seconds_left "$name") + 3600)) ]; then
      # It expires with its CA already.
      continue
    fi
    sed "s/^certificateValidityPeriod: .*/certificateValidityPeriod: ${life}s/" "$here/kubeadm.yaml" >"$work/kubeadm.yaml" ||
      fail "$work/kubeadm.yaml cannot be written"
    case $name in
      apiserver) alone renew_with_chain ;;
      *) alone kubeadm certs renew "$name" --config "$work/kubeadm.yaml" ;;
    esac || not_renewed $? "$name"
    renewed="$renewed $name"
    case $name in
      controller-manager.conf | scheduler.conf) restart "kube-${name%.conf}" ;;
      admin.conf) [ ! -e /etc/kubernetes/manifests/kube-vip.yaml ] || restart kube-vip ;;
    esac
  done
}

# NAME. Prints the seconds until a certificate or a CA expires.
seconds_left() {
  tr -d ' ",' <"$work/certificates" | awk -F : -v wanted="$1" '
    BEGIN { left = 0 }
    $1 == "name" { name = $2 }
    $1 == "residualTime" && name == wanted && $2 > 0 { left = $2 }
    END { print left }'
}

# Renews a copy of the API server's certificate, so that the server never reads it without its chain. The certificate is replaced last: after a power cut it
# still expires soon, and the next run does all of this again.
renew_with_chain() (
  live=/etc/kubernetes/pki
  copy=$work/pki
  new=$live/.keelson-tmp-renewal
  trap 'rm -rf "$copy"' EXIT
  mkdir -m 700 "$copy" &&
    ln -s "$live/ca.crt" "$live/ca.key" "$copy/" &&
    cp "$live/apiserver.crt" "$copy/" &&
    sed -i "/^kind: ClusterConfiguration\$/a certificatesDir: $copy" "$work/kubeadm.yaml" &&
    kubeadm certs renew apiserver --config "$work/kubeadm.yaml" &&
    sed '1,/^-----END CERTIFICATE-----$/d' "$live/apiserver.crt" >>"$copy/apiserver.crt" &&
    install -m 600 "$copy/apiserver.key" "$new.key" &&
    install -m 644 "$copy/apiserver.crt" "$new.crt" &&
    flush "$new.key" "$new.crt" &&
    mv -f "$new.key" "$live/apiserver.key" &&
    mv -f "$new.crt" "$live/apiserver.crt" &&
    flush "$live"
)
