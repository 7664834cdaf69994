# shellcheck shell=sh disable=SC2034,SC2154 # it shares variables with the program that takes it in

# --- Certificates
#
# Those that end soon are renewed: with the CA's key if kubeadm has left one here, otherwise by successors that `keelson apply` has placed in advance.

. ../../ports/commands/lib/flush.sh

renewal() {
  renewed=
  # Each entry is the time from which on a successor counts, and the path of the certificate without its extension.
  for entry in $next; do
    base=${entry#*:}
    if [ "$(date +%s)" -ge "${entry%%:*}" ] && [ -e "$here/next/$base.key" ] && [ -e "$here/next/$base.crt" ]; then
      alone exchange "$base" || not_renewed $? "$base"
      renewed="$renewed $base"
    fi
  done
  if [ -e "$here/kubeadm.yaml" ]; then
    renew_by_kubeadm
  fi
  finish "renewed:${renewed:- nothing ends soon}"
}

renew_by_kubeadm() {
  kubeadm certs check-expiration -o json --config "$here/kubeadm.yaml" >"$work/certificates" 2>"$work/why" ||
    fail "kubeadm does not tell when certificates end: $(why)"
  for name in $(ending_soon); do
    configure "$name" || continue
    alone renew "$name" || not_renewed $? "$name"
    renewed="$renewed $name"
    case $name in
      # These three read the file only when they start.
      controller-manager.conf | scheduler.conf) restart "kube-${name%.conf}" ;;
      admin.conf) [ ! -e /etc/kubernetes/manifests/kube-vip.yaml ] || restart kube-vip ;;
    esac
  done
}

# NAME. Puts the path of kubeadm's configuration for this certificate into $config.
configure() {
  config=$here/kubeadm.yaml
}

# NAME. kubeadm drops the chain that follows the API server's certificate: a cross-signed CA during a rotation, or the chain to a company's root.
renew() {
  if [ "$1" = apiserver ] && [ "$(grep -c -e '-BEGIN CERTIFICATE-' /etc/kubernetes/pki/apiserver.crt)" -gt 1 ]; then
    renew_with_chain
  else
    kubeadm certs renew "$1" --config "$config"
  fi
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
    sed "/^kind: ClusterConfiguration\$/a certificatesDir: $copy" "$config" >"$copy/kubeadm.yaml" &&
    kubeadm certs renew apiserver --config "$copy/kubeadm.yaml" &&
    sed '1,/^-----END CERTIFICATE-----$/d' "$live/apiserver.crt" >>"$copy/apiserver.crt" &&
    install -m 600 "$copy/apiserver.key" "$new.key" &&
    install -m 644 "$copy/apiserver.crt" "$new.crt" &&
    flush "$new.key" "$new.crt" &&
    mv -f "$new.key" "$live/apiserver.key" &&
    mv -f "$new.crt" "$live/apiserver.crt" &&
    flush "$live"
)

# Prints kubeadm's names of the certificates that end soon, and that a CA on this machine can renew.
ending_soon() {
  tr -d ' ",' <"$work/certificates" | awk -F : -v before="$before" '
    $1 == "certificateAuthorities" { exit }
    $1 == "name" { name = $2 }
    $1 == "residualTime" { left = $2 }
    $1 == "externallyManaged" { has_other_ca = $2 }
    $1 == "missing" && $2 == "false" && has_other_ca == "false" && left + 0 < before { print name }'
}

# COMMAND... Runs it as keelson's own commands run on this machine: one at a time. Its exit code is 3 when a run of keelson has the machine.
alone() (
  exec 9>"$state/.flock"
  if ! flock -w 60 9; then
    because 'another command of keelson kept this machine busy'
    exit 1
  fi
  if held; then
    exit 3
  fi
  "$@" >/dev/null 2>"$work/why" 9>&-
)

# CODE NAME. Ends this program because `alone` has failed.
not_renewed() {
  [ "$1" -ne 3 ] || leave 'keelson apply is at work'
  fail "$2 cannot be renewed: $(why)"
}

# BASE. Puts a successor in the place of a certificate. The successor is removed last: after a power cut the next run finds it, and does all of this again.
exchange() {
  successor=$here/next/$1
  present=/etc/kubernetes/pki/$1
  # keelson clears away files with such a name.
  new=${present%/*}/.keelson-tmp-renewal
  cp -p "$successor.key" "$new.key" &&
    cp -p "$successor.crt" "$new.crt" &&
    sync "$new.key" "$new.crt" &&
    mv -f "$new.key" "$present.key" &&
    mv -f "$new.crt" "$present.crt" &&
    sync "${present%/*}" &&
    rm "$successor.key" "$successor.crt"
}

# NAME. Ends a component of the control plane. The kubelet starts it again, and that of another control plane is at work meanwhile.
restart() {
  running_before=$(running "$1")
  # A component that does not run reads the new file when it starts. Nothing runs while the kubelet's own certificate is expired.
  if [ -z "$running_before" ]; then
    ctr --address "$socket" -n k8s.io tasks ls >/dev/null 2>"$work/why" ||
      fail "$1 cannot be restarted after its certificate was renewed: $(why)"
    return 0
  fi
  for id in $running_before; do
    ctr --address "$socket" -n k8s.io tasks kill -s TERM "$id" >/dev/null 2>&1
  done
  tries=0
  until running_now=$(running "$1") && [ -n "$running_now" ] && [ "$running_now" != "$running_before" ]; do
    tries=$((tries + 1))
    [ $tries -lt 120 ] || fail "$1 does not run again after its certificate was renewed"
    sleep 1
  done
}

# NAME. Prints the ids of the component's containers that run.
running() {
  ctr --address "$socket" -n k8s.io containers ls -q "labels.\"io.kubernetes.container.name\"==$1" 2>/dev/null |
    while read -r id; do
      ctr --address "$socket" -n k8s.io tasks ls 2>/dev/null |
        awk -v id="$id" '$1 == id && $3 == "RUNNING" { print id }'
    done
}
