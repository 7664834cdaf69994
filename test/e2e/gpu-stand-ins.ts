/** A stand-in for modprobe, because lab machines share this computer's kernel. It knows one module. */
export const MODPROBE = `#!/bin/sh
case $* in
  '-n -v -- iscsi_tcp') [ -e /run/iscsi_tcp ] || echo insmod iscsi_tcp.ko ;;
  '-- iscsi_tcp') : >/run/iscsi_tcp ;;
  *) exit 1 ;;
esac
`;

/** Returns a runtime in containerd's format 2, which a bundle's configuration does not use. runc stands in for the GPU's runtime. */
export const runtime = (name: string) =>
  `version = 2\n[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.${name}]\nruntime_type = "io.containerd.runc.v2"\n`;
