# shellcheck shell=sh
# pull_image SOCKET IMAGE pulls an image with crictl, or with ctr if that fails. crictl lets containerd do the download. ctr downloads the image itself, so it
# must be given containerd's registry settings and proxy.
pull_image() {
  crictl -r "unix://$1" pull "$2" >/dev/null 2>&1 || (
    use_proxy
    ctr --address "$1" --namespace k8s.io images pull --hosts-dir /etc/containerd/certs.d "$2" 2>&1
  ) || return
  # containerd does not sync what it unpacks, and would call an image of empty files complete after a power cut. Its root may be on any disk.
  sync -f -- "$(ctr --address "$1" plugins ls -d id==overlayfs | sed -n 's/^[[:space:]]*root[[:space:]]*\(.*[^[:space:]]\).*/\1/p')" 2>/dev/null || sync
}
