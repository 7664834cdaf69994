import { digestOf } from '../model/canonical-json.ts';
import type { Digest } from '../model/ids.ts';
import { asWritten } from './defaults.ts';
import type { ClusterConfig } from './schema.ts';

/**
 * Returns a digest of the configuration's meaning. Comments and formatting do not change it. `files` is the content of the files that the configuration names.
 */
export function configDigest(config: ClusterConfig, files?: unknown): Digest {
  // The defaults are left out, so that a new one does not look like an edit of cluster.yaml.
  const written = asWritten(config);
  return digestOf(files === undefined ? written : { config: written, files });
}
