import { dirname, join, resolve } from 'node:path';
import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import { resolvePath } from '../open/paths.ts';

export interface Place {
  config: EtcdClusterConfig;
  /** The path of the configuration; `-` for standard input. */
  file: string;
  vault?: string;
}

/** Returns the directory for the run journals of an EtcdCluster. By default it is `.keelson/NAMESPACE.NAME`, beside the configuration file. */
export function journalFolder({ config, file, vault }: Place): string {
  if (vault !== undefined) return resolvePath(vault, process.cwd());
  const { name, namespace } = config.metadata;
  return join(configFolder(file), '.keelson', `${namespace}.${name}`);
}

/** Returns the directory of the configuration file. */
export function configFolder(file: Place['file']): string {
  return file === '-' ? process.cwd() : dirname(resolve(file));
}
