import { paths } from './paths.ts';

// These are the places in which Kubespray and KubeKey differ from kubeadm. The first apply after an adoption converts them.

export const ETCD_SERVICE = 'etcd.service';

export const installerPaths = {
  /** Kubespray's directory of certificates. kubeadm's directory is a link to it. */
  ssl: '/etc/kubernetes/ssl',
  /** The copy of etcd's unit file that stays after the conversion. */
  formerUnit: `${paths.unitDirectory}/${ETCD_SERVICE}.converted`,
  /** An empty file that exists from just before the service stops until the static pod is healthy. */
  converting: '/etc/keelson/etcd-conversion',
} as const;

/** The directories that keelson writes to, and that installers give to other users than root. Each one comes before those inside it. */
export const rootDirectories = ['/etc/kubernetes', paths.manifestDirectory, paths.pkiDirectory, paths.etcdPkiDirectory];

/** Replaces Kubespray's directory of certificates by kubeadm's in a text. */
export function inPki(text: string): string {
  return text.replaceAll(/\/etc\/kubernetes\/ssl(?![\w.-])/g, paths.pkiDirectory);
}
