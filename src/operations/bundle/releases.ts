import type { BundleManifest } from '../../desired/bundle.ts';
import { componentVersions } from '../../model/components.ts';

export type Architecture = BundleManifest['architecture'];
/** Selects what a bundle contains. `etcd` is only for etcd machines. `cluster` is also for control planes and workers. */
export type BundleContent = 'etcd' | 'cluster';

/** A release file of a project, and the programs that a bundle takes from it. */
export interface Release {
  readonly version: string;
  readonly url: string;
  /** The URL of the file's SHA-256, which the project publishes beside the file. */
  readonly checksumUrl: string;
  /** The SHA-256 to expect if nothing is published at `checksumUrl`. */
  readonly sha256?: string;
  readonly programs: readonly ReleasedProgram[];
}

export interface ReleasedProgram {
  readonly name: string;
  /** The path of the program on a machine. */
  readonly install: string;
  /** The program's path in the release's tar.gz. Absent when the release file is the program itself. */
  readonly member?: string;
}

const kubernetes = 'https://dl.k8s.io/release';
const github = 'https://github.com';
const programs = '/usr/local/bin';
const plugins = '/opt/cni/bin';

/** Returns the files to download for a bundle. A bundle for etcd machines only leaves out kubectl and flannel's CNI plug-in. */
export function releasesFor(
  kubernetesVersion: string,
  architecture: Architecture,
  content: BundleContent,
): readonly Release[] {
  const ofKubernetes = (name: string): Release => kubernetesRelease(name, kubernetesVersion, architecture);
  const etcd = [ofKubernetes('kubeadm'), ofKubernetes('kubelet'), ...runtime(architecture), age(architecture)];
  return content === 'etcd' ? etcd : [...etcd, ofKubernetes('kubectl'), flannelPlugin(architecture)];
}

/** Returns the release file of one of Kubernetes' binaries. */
export function kubernetesRelease(name: string, version: string, architecture: Architecture): Release {
  const url = `${kubernetes}/${version}/bin/linux/${architecture}/${name}`;
  return { version, url, checksumUrl: `${url}.sha256`, programs: [{ name, install: `${programs}/${name}` }] };
}

/** Returns the source archive of Kubernetes, which is the same for all architectures. */
export function sourcesOf(kubernetesVersion: string): Pick<Release, 'url' | 'checksumUrl'> {
  const url = `${kubernetes}/${kubernetesVersion}/kubernetes-src.tar.gz`;
  return { url, checksumUrl: `${url}.sha256` };
}

function runtime(architecture: Architecture): Release[] {
  const { containerd, runc, 'cni-plugins': cni } = componentVersions;
  // The static build runs with any libc. The dynamic build needs the libc of Ubuntu 22.04 or newer.
  const containerdUrl = `${github}/containerd/containerd/releases/download/${containerd}/containerd-static-${containerd.slice(1)}-linux-${architecture}.tar.gz`;
  const runcFolder = `${github}/opencontainers/runc/releases/download/${runc}`;
  const cniUrl = `${github}/containernetworking/plugins/releases/download/${cni}/cni-plugins-linux-${architecture}-${cni}.tgz`;
  return [
    {
      version: containerd,
      url: containerdUrl,
      checksumUrl: `${containerdUrl}.sha256sum`,
      programs: ['containerd', 'containerd-shim-runc-v2', 'ctr'].map((name) => ({
        name,
        install: `${programs}/${name}`,
        member: `bin/${name}`,
      })),
    },
    {
      version: runc,
      url: `${runcFolder}/runc.${architecture}`,
      checksumUrl: `${runcFolder}/runc.sha256sum`,
      programs: [{ name: 'runc', install: '/usr/local/sbin/runc' }],
    },
    {
      version: cni,
      url: cniUrl,
      checksumUrl: `${cniUrl}.sha256`,
      programs: ['loopback', 'bridge', 'host-local', 'portmap'].map((name) => ({
        name,
        install: `${plugins}/${name}`,
        member: name,
      })),
    },
  ];
}

/** age encrypts the backups. Its releases have no files with checksums, so these are recorded here. */
const AGE = {
  version: 'v1.3.2',
  amd64: 'cbe24006683f8eb669266162894b9a522a1af52f2665fbc63a4bb032ed26ac10',
  arm64: '6b8dc4333c53a5a57c9e5834e3a48f92605d7154014cd07269ff3327db5d37f4',
} as const;

function age(architecture: Architecture): Release {
  const { version, [architecture]: sha256 } = AGE;
  const url = `${github}/FiloSottile/age/releases/download/${version}/age-${version}-linux-${architecture}.tar.gz`;
  const program = { name: 'age', install: `${programs}/age`, member: 'age/age' };
  return { version, url, checksumUrl: `${url}.sha256`, sha256, programs: [program] };
}

function flannelPlugin(architecture: Architecture): Release {
  const version = componentVersions['flannel-plugin'];
  // The name of the file does not contain the `-flannel` suffix of the version.
  const file = `cni-plugin-flannel-linux-${architecture}-${version.replace(/-flannel\d+$/, '')}.tgz`;
  const url = `${github}/flannel-io/cni-plugin/releases/download/${version}/${file}`;
  const program = { name: 'flannel', install: `${plugins}/flannel`, member: `flannel-${architecture}` };
  return { version, url, checksumUrl: `${url}.sha256`, programs: [program] };
}
