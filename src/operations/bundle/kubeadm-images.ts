import { execFile } from 'node:child_process';
import { chmod } from 'node:fs/promises';
import { promisify } from 'node:util';
import { KeelsonError } from '../../model/errors.ts';
import type { Architecture } from './releases.ts';
import { textIn } from './unpack.ts';

/** The computer on which the bundle is made. */
export interface Computer {
  readonly platform: string;
  /** The CPU architecture as Node.js names it, such as `x64` or `arm64`. */
  readonly arch: string;
}

/** Returns the architecture of the kubeadm that can run on this computer. null on macOS and Windows, because kubeadm exists only for Linux. */
export function runnableKubeadm({ platform, arch }: Computer): Architecture | null {
  if (platform !== 'linux') return null;
  return arch === 'x64' ? 'amd64' : arch === 'arm64' ? 'arm64' : null;
}

/** Runs kubeadm to get the list of images that belong to its version. */
export async function askKubeadm(kubeadm: string, kubernetesVersion: string, signal: AbortSignal): Promise<string[]> {
  await chmod(kubeadm, 0o755);
  const args = ['config', 'images', 'list', '--kubernetes-version', kubernetesVersion];
  try {
    const { stdout } = await promisify(execFile)(kubeadm, args, { signal, timeout: 60_000 });
    const images = stdout.split('\n').filter((line) => /^\S+\/\S+:\S+$/.test(line));
    if (images.length > 0) return images;
    throw new Error('it names none');
  } catch (error) {
    signal.throwIfAborted();
    const why = error instanceof Error ? error.message.trim() : String(error);
    throw new KeelsonError('bundle.kubeadm', `kubeadm ${kubernetesVersion} cannot list its images: ${why}`, {
      cause: error,
    });
  }
}

const CONSTANTS = 'cmd/kubeadm/app/constants/constants.go';

/** Reads the list of kubeadm's images from the source archive of Kubernetes. Used on computers that cannot run kubeadm. */
export async function readKubeadmImages(archive: string, kubernetesVersion: string): Promise<string[]> {
  const text = (await textIn(archive, 'the archive of Kubernetes’ sources', CONSTANTS)) ?? '';
  const tagOf = (constant: string): string => {
    const tag = new RegExp(`^\\s*${constant}\\s*=\\s*"([\\w.-]+)"`, 'm').exec(text)?.[1];
    if (tag !== undefined) return tag;
    throw new KeelsonError(
      'bundle.kubeadm',
      `keelson cannot tell which images the bundle needs: it found no ${constant} in the source file ${CONSTANTS} of Kubernetes ${kubernetesVersion}`,
      {
        action: 'Create the bundle on a Linux computer: there keelson runs kubeadm to list the images.',
      },
    );
  };
  const registry = 'registry.k8s.io';
  return [
    ...['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy'].map(
      (name) => `${registry}/${name}:${kubernetesVersion}`,
    ),
    `${registry}/coredns/coredns:${tagOf('CoreDNSVersion')}`,
    `${registry}/pause:${tagOf('PauseVersion')}`,
    `${registry}/etcd:${tagOf('DefaultEtcdVersion')}`,
  ];
}
