import { minorOf } from './version.ts';

// Kubernetes built its own images of etcd up to 3.5.22-0 and 3.6.4-0, and they have no etcdutl: cluster/images/etcd/Makefile of Kubernetes 1.34.1.

/** The first tag of etcd 3.6 that has etcdutl. kubeadm 1.34.2 names it, so mirrors have it. backup-job.sh has it too. */
export const TAG_WITH_ETCDUTL = '3.6.5-0';

/** The binary that restores a snapshot, and the image that has it. Both binaries take the same arguments. */
export interface RestoreTool {
  image: string;
  program: 'etcdutl' | 'etcdctl';
}

/** Returns the tool for members that run `image`. `version` is etcd's, for an image whose name does not tell it. */
export function restoreToolOf(image: string, version: string): RestoreTool {
  const tag = tagOf(image);
  // Each image of 3.5 has an etcdctl that can restore. It is deprecated, so etcd's own images, whose tags begin with v, use etcdutl.
  const isOld = (minorOf(tag) || minorOf(version)) === 5 && !/^v\d/.test(tag);
  return { image: restoreImageOf(image) ?? image, program: isOld ? 'etcdctl' : 'etcdutl' };
}

/** Returns the further image that a restore needs, from the same repository; null if `image` itself can restore. */
export function restoreImageOf(image: string): string | null {
  return /^3\.6\.[0-4]-\d/.test(tagOf(image)) ? image.replace(TAG, `:${TAG_WITH_ETCDUTL}`) : null;
}

const TAG = /:([^:/@]+)(?:@[^/]*)?$/;

function tagOf(image: string): string {
  return TAG.exec(image)?.[1] ?? '';
}
