import { expect, it } from 'vitest';
import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import { parseEtcdCluster } from '../../config/parse.ts';
import { leavesOf } from './certificates.ts';
import { backupEgress } from './guards.ts';
import { objectNames } from './names.ts';
import { serviceObjects } from './services.ts';
import { wantedForm } from './tls-form.ts';

function configWith(more: string): EtcdClusterConfig {
  const spec = `{ version: v3.6.8, storage: { size: 8Gi }${more} }`;
  const text = `apiVersion: keelson.dev/v1alpha1\nkind: EtcdCluster\nmetadata: { name: etcd }\nspec: ${spec}\n`;
  const parsed = parseEtcdCluster(text, 'etcd.yaml');
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return parsed.config;
}

it.each([
  ['', ['etcd']],
  [', access: { type: ClusterIP }', ['etcd', 'etcd-client']],
  [', access: { type: LoadBalancer }', ['etcd', 'etcd-client']],
])('clients can call members by the name of each Service%s', (access, services) => {
  const config = configWith(access);
  expect(serviceObjects(config).map(({ metadata }) => metadata.name)).toEqual(services);
  const { name } = objectNames(config).clientCertificate;
  const names = leavesOf(config, wantedForm(config)).find((leaf) => leaf.name === name)?.dnsNames;
  const forms = ['', '.default', '.default.svc', '.default.svc.cluster.local'];
  expect(names).toEqual(expect.arrayContaining(services.flatMap((service) => forms.map((form) => service + form))));
});

it('backups may call the ports of their targets, and no others', () => {
  const to = [
    '{ kind: ssh, url: "backup@10.0.0.9:/srv" }',
    '{ kind: ssh, url: "ssh://backup@nas.example.com:2222/srv" }',
    '{ kind: s3, endpoint: "https://s3.example.com", bucket: etcd }',
    '{ kind: s3, endpoint: "http://10.0.0.9:9000", bucket: etcd }',
  ];
  const config = configWith(`, backup: { image: "tools:1", schedule: 6h, to: [${to.join()}] }`);
  const { egress } = backupEgress(config).spec as { egress: readonly { to?: unknown; ports: { port: number }[] }[] };
  expect(egress.at(-1)).toEqual({ ports: [22, 2222, 443, 9000].map((port) => ({ port })) });
});
