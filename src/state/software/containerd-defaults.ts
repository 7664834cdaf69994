/**
 * Default values in the output of `containerd config default`, for containerd 1.6 to 2.4. The key is the last part of a setting's name. The default of a
 * setting that is not listed here is empty, false or 0.
 */
const ofAll: Readonly<Record<string, readonly unknown[]>> = {
  accepts: [
    'application/vnd.oci.image.layer.v1.tar+encrypted',
    'application/vnd.oci.image.layer.v1.tar+gzip+encrypted',
  ],
  address: ['/run/containerd/containerd.sock', '/run/containerd/containerd.sock.ttrpc'],
  args: ['--decryption-keys-path', '/etc/containerd/ocicrypt/keys'],
  // Debian's containerd uses a different directory for CNI plug-ins.
  bin_dir: ['/opt/cni/bin', '/usr/lib/cni', '/opt/containerd/image-verifier/bin'],
  bin_dirs: ['/opt/cni/bin', '/usr/lib/cni'],
  cdi_spec_dirs: ['/etc/cdi', '/var/run/cdi'],
  conf_dir: ['/etc/cni/net.d'],
  // Only containerd 2.2 has this default.
  config_path: ['/etc/containerd/certs.d:/etc/docker/certs.d'],
  content_sharing_policy: ['shared'],
  default: ['walking'],
  default_runtime_name: ['runc'],
  disable_hugetlb_controller: [true],
  disable_snapshot_annotations: [true],
  disable_tcp_service: [true],
  env: ['OCICRYPT_KEYPROVIDER_CONFIG=/etc/containerd/ocicrypt/ocicrypt_keyprovider.conf'],
  image_pull_progress_timeout: ['5m0s'],
  imports: ['/etc/containerd/conf.d/*.toml'],
  interval: ['10s'],
  'io.containerd.timeout.cri.defercleanup': ['1m0s'],
  'io.containerd.timeout.metrics.shimstats': ['2s'],
  'io.containerd.timeout.shim.cleanup': ['5s'],
  'io.containerd.timeout.shim.load': ['5s'],
  'io.containerd.timeout.shim.shutdown': ['3s'],
  'io.containerd.timeout.task.state': ['2s'],
  key_model: ['node'],
  max_concurrent_downloads: [3],
  max_concurrent_unpacks: [1],
  max_concurrent_uploaded_layers: [3],
  max_conf_num: [1],
  max_container_log_line_size: [16_384],
  max_recv_message_size: [16_777_216],
  max_send_message_size: [16_777_216],
  max_verifiers: [10],
  mutation_threshold: [100],
  path: ['/opt/containerd', 'ctd-decoder'],
  pause_threshold: [0.02],
  per_verifier_timeout: ['10s'],
  platform: ['linux/amd64', 'linux/arm64'],
  platforms: ['linux/amd64', 'linux/arm64'],
  plugin_config_path: ['/etc/nri/conf.d'],
  plugin_path: ['/opt/nri/plugins'],
  plugin_registration_timeout: ['5s'],
  plugin_request_timeout: ['2s'],
  returns: ['application/vnd.oci.image.layer.v1.tar', 'application/vnd.oci.image.layer.v1.tar+gzip'],
  root: ['/var/lib/containerd'],
  runtime: ['runc'],
  runtime_type: ['io.containerd.runc.v2'],
  sandbox: ['registry.k8s.io/pause:3.10', 'registry.k8s.io/pause:3.10.1', 'registry.k8s.io/pause:3.10.2'],
  sandbox_image: ['k8s.gcr.io/pause:3.6', 'registry.k8s.io/pause:3.6', 'registry.k8s.io/pause:3.8'],
  sandbox_mode: ['podsandbox'],
  sandboxer: ['podsandbox'],
  selinux_category_range: [1024],
  shim: ['containerd-shim'],
  snapshotter: ['overlayfs'],
  socket_path: ['/var/run/nri/nri.sock'],
  startup_delay: ['100ms'],
  state: ['/run/containerd'],
  stats_collect_period: [10],
  stream_idle_timeout: ['4h0m0s'],
  stream_server_address: ['127.0.0.1'],
  tolerate_missing_hugetlb_controller: [true],
};

const ofContainerd2 = { enable_cdi: [true], enable_unprivileged_icmp: [true], enable_unprivileged_ports: [true] };

/** Defaults that depend on the version of the configuration format. */
const ofVersion: Readonly<Record<number, Readonly<Record<string, readonly unknown[]>>>> = {
  2: { disable: [true] },
  3: ofContainerd2,
  4: { ...ofContainerd2, enable_criu: [true] },
};

const EMPTY: readonly unknown[] = ['', false, 0, '0', '0s'];

/** Whether this value is containerd's default for the setting. */
export function isContainerdDefault(name: string, value: unknown, version: number): boolean {
  const known = ofVersion[version]?.[name] ?? ofAll[name];
  return value === '' || (known ?? EMPTY).includes(value);
}
