import { etcdClusterJsonSchema } from '../json-schema.ts';
import { API_VERSION } from '../schema.ts';
import { fieldLines, valueLines } from '../yaml/commented.ts';

/** The user's answers to `keelson init --kind EtcdCluster`. They are not validated here, so the caller must parse the generated file. */
export interface EtcdClusterAnswers {
  name: string;
  namespace?: string;
  /** The etcd version, such as `v3.6.8`. */
  version: string;
  /** Whether the file also lists all remaining fields, commented out. */
  full?: boolean;
}

/** Returns an etcd.yaml with the answers filled in. */
export function etcdClusterTemplate({
  name,
  namespace = 'default',
  version,
  full = false,
}: EtcdClusterAnswers): string {
  const { metadata = {}, spec = {} } = etcdClusterJsonSchema().properties ?? {};
  const given = {
    replicas: 3,
    version,
    tls: { clients: true, peers: true, issuer: 'certManager' },
    storage: { size: '8Gi' },
  };
  const lines = [
    '# An etcd on Kubernetes, as keelson makes and keeps it. Next: keelson plan -f etcd.yaml.',
    full
      ? '# Fields in comments show their default or an example; take away the # to set one.'
      : '# keelson init --kind EtcdCluster --full -f - shows all fields.',
    `apiVersion: ${API_VERSION}`,
    'kind: EtcdCluster',
    'metadata:',
    ...(full ? fieldLines(metadata, { name, namespace }, '  ') : valueLines({ name, namespace }, '  ')),
    'spec:',
    ...(full ? fieldLines(spec, given, '  ') : valueLines(given, '  ')),
  ];
  return `${lines.join('\n')}\n`;
}
