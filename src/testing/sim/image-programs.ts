import { minorOf } from '../../model/version.ts';
import { pathIn, upstreamImage } from '../upstream-images.ts';
import { etcdVersionOf } from './etcd-version.ts';

/** Returns the error with which a command fails in an image; null if it runs, or if the table does not know the image. */
export function cannotRun(image: string, [program, ...words]: readonly string[]): string | null {
  const upstream = upstreamImage(image);
  if (upstream === undefined || program === undefined) return null;
  const path = pathIn(upstream, program);
  if (path === undefined)
    return `runc create failed: unable to start container process: exec: "${program}": executable file not found in $PATH`;
  const restores = path.endsWith('/etcdctl') && words[0] === 'snapshot' && words[1] === 'restore';
  return restores && minorOf(etcdVersionOf(image)) > 5 ? 'Error: unknown flag: --data-dir' : null;
}
