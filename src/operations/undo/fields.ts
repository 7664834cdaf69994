import { createHash } from 'node:crypto';
import { asWritten } from '../../config/defaults.ts';
import { type ClusterConfig, publicRepository } from '../../config/schema.ts';
import { type Fields, isMap } from '../../model/fields.ts';
import { type Checkout, CLUSTER_FILE, HOSTS_FILE } from './checkout.ts';

/** The parts of a configuration that concern the cluster. */
export interface ClusterFields {
  spec: Fields;
  /** The digest of each file that cluster.yaml names; absent if they are unknown. */
  files?: Fields;
}

/** Returns the fields of a configuration, without those that concern only the operator's computer. A file that was not read keeps its digest from `recorded`. */
export function fieldsOf(config: ClusterConfig, checkout?: Checkout, recorded?: ClusterFields): ClusterFields {
  const {
    ssh: _ssh,
    timeouts: _timeouts,
    concurrency: _concurrency,
    software,
    hosts,
    ...rest
  } = asWritten(config).spec;
  const { bundle: _bundle, containerdFrom, repository, ...others } = software;
  const spec = {
    ...rest,
    // The names are only labels.
    vault: { recipients: rest.vault.recipients },
    software: {
      ...others,
      ...(containerdFrom !== undefined && { containerdFrom: 'a bundle' }),
      // The default repository only repeats the Kubernetes version.
      ...(repository.url !== publicRepository(rest.kubernetesVersion) && { repository: { url: repository.url } }),
    },
    hosts: hosts.map(({ ssh: _login, ...host }) => host),
  };
  const files = checkout === undefined ? recorded?.files : digestsOf(checkout, recorded?.files ?? {});
  return { spec: JSON.parse(JSON.stringify(spec)), ...(files && { files }) };
}

function digestsOf({ sources, unread }: Checkout, recorded: Fields): Fields {
  const isUnread = (name: string) => unread.some((path) => `${name}/`.startsWith(path.replace(/\/?$/, '/')));
  return Object.fromEntries([
    ...Object.entries(recorded).filter(([name]) => isUnread(name)),
    ...[...sources]
      .filter(([name]) => name !== CLUSTER_FILE && name !== HOSTS_FILE)
      .map(([name, { bytes }]) => [name, createHash('sha256').update(bytes).digest('hex')]),
  ]);
}

export function asFields(stored: unknown): ClusterFields | undefined {
  if (!isMap(stored) || !isMap(stored.spec)) return undefined;
  return { spec: stored.spec, ...(isMap(stored.files) && { files: stored.files }) };
}

/** Returns the key of the source that holds a field. */
export function sourceOf([section, name = '']: readonly string[], { sources }: Checkout): string {
  if (section === 'files') return name;
  return name === 'hosts' && sources.has(HOSTS_FILE) ? HOSTS_FILE : CLUSTER_FILE;
}
