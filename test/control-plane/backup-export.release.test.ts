import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { clusterRecipe } from '../../lab/bundle/cluster-recipe.ts';
import { ensureControlPlanePrograms, ensurePrograms } from '../../lab/bundle/index.ts';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import { type CopyClient, openCopyClient } from '../../src/kube/copy-client.ts';
import { reveal } from '../../src/model/reveal.ts';
import { type BackupExport, exportOf } from '../../src/operations/backup-copy/export.ts';
import { readNamespace } from '../../src/operations/backup-copy/read-namespace.ts';
import { readingWith, serverFiles } from '../../src/operations/backup-copy/server-files.ts';
import { readAll } from '../../src/operations/drill/read-all.ts';
import { useControlPlane } from './control-plane.ts';
import { createProcesses, freePorts } from './processes.ts';

const processes = createProcesses();
afterAll(processes.stop);
function written(name: string, text: string): string {
  writeFileSync(join(processes.dir, name), text);
  return join(processes.dir, name);
}

const encrypting = (...resources: readonly string[]) => ({
  resources,
  providers: [{ aesgcm: { keys: [{ name: 'one', secret: randomBytes(32).toString('base64') }] } }],
});
const configuration = (...resources: readonly object[]): string =>
  JSON.stringify({ apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration', resources });
const known = encrypting('secrets');
// The copy does not get the key of the quotas.
const live = written('live-keys', configuration(known, encrypting('resourcequotas')));
const plane = await useControlPlane({ flags: { 'kube-apiserver': [`--encryption-provider-config=${live}`] } });
const { signal } = plane.call;
const goPrograms = clusterRecipe.goPrograms.filter(({ name }) => ['kubeadm', 'kubectl'].includes(name));
const recipe = { ...clusterRecipe, goPrograms, debianPrograms: [], images: [] };
const bin = await ensurePrograms(recipe, { release: defaultKubernetesVersion });

async function kubectl(...args: readonly string[]): Promise<string> {
  const env = { HOME: processes.dir, KUBECONFIG: plane.kubeconfig };
  return (await promisify(execFile)(join(bin, 'kubectl'), ['-n', 'shop', ...args], { env })).stdout;
}
const reaches = (object: string, phase: string) =>
  kubectl('wait', object, `--for=jsonpath={.status.phase}=${phase}`, '--timeout=90s');
const texts = () => kubectl('get', 'configmaps,secrets', '-o', 'jsonpath={.items[?(@.metadata.name!="robot")].data}');

function definition(kind: string, stored: string, served: readonly string[]) {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const versions = ['v1', 'v2'].map((name) => ({
    name,
    schema,
    served: served.includes(name),
    storage: name === stored,
  }));
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.example.com` },
    spec: { group: 'example.com', scope: 'Namespaced', names: { kind, plural }, versions },
  };
}

/** Copies etcd's data while it has webhooks and an aggregated API that nobody serves. */
async function backUp(): Promise<void> {
  const service = { namespace: 'default', name: 'absent' };
  const webhook = { conversionReviewVersions: ['v1'], clientConfig: { service } };
  const converted = [definition('Cart', 'v1', ['v1', 'v2']), definition('Order', 'v2', ['v1', 'v2'])];
  for (const one of converted)
    await plane.patch(one, { spec: { ...one.spec, conversion: { strategy: 'Webhook', webhook } } });
  const spec = { service, group: 'metrics.k8s.io', version: 'v1', groupPriorityMinimum: 1, versionPriority: 1 };
  const metadata = { name: 'v1.metrics.k8s.io' };
  await plane.create({ apiVersion: 'apiregistration.k8s.io/v1', kind: 'APIService', metadata, spec });
  // Without a snapshot, etcd rebuilds its database from the log.
  cpSync(join(dirname(plane.kubeconfig), 'etcd/member/wal'), join(processes.dir, 'etcd/member/wal'), {
    recursive: true,
    filter: (path) => !path.endsWith('.tmp'),
  });
  await kubectl('delete', 'apiservice', metadata.name);
  for (const one of converted) await plane.patch(one, { spec: { conversion: null } });
}

async function serveCopy(): Promise<CopyClient> {
  const programs = await ensureControlPlanePrograms();
  const [port = 0, ...others] = await freePorts(3);
  const [etcd, peer] = others.map((one) => `http://127.0.0.1:${one}`);
  const urls = [`--listen-client-urls=${etcd}`, `--advertise-client-urls=${etcd}`, `--listen-peer-urls=${peer}`];
  processes.start(join(programs, 'etcd'), ['--data-dir=etcd', '--unsafe-no-fsync', ...urls]);
  const keys = readingWith(new Map(), [configuration(encrypting('secrets')), 'other: file', configuration(known)]);
  for (const [name, content] of serverFiles(['--service-cluster-ip-range=127.0.0.0/16'], 'token', keys))
    written(name, reveal(content).replaceAll('=/copy', '=.').replace('http://127.0.0.1:2379', String(etcd)));
  const read = (name: string) => readFileSync(join(processes.dir, name), 'utf8');
  processes.start(join(programs, 'kube-apiserver'), [...read('arguments').trim().split('\n'), `--secure-port=${port}`]);
  const until = (what: string, holds: () => Promise<boolean>) =>
    plane.until(what, () => holds().finally(processes.requireRunning));
  await until('the copy has a key', async () => existsSync(join(processes.dir, 'apiserver.key')));
  const client = await openCopyClient({
    dial: async () => connect(port, '127.0.0.1'),
    ca: read('apiserver.crt'),
    token: 'token',
  });
  await until('the copy is ready', () => client.isReady(signal));
  return client;
}

let copy: CopyClient;
let saved = '';
const contentOf = (namespace: string) => readNamespace((path) => copy.get(path, signal), namespace);
const exported = async (): Promise<BackupExport> =>
  exportOf(await contentOf('shop'), JSON.parse(await kubectl('get', 'pv', '-o', 'json')).items);

beforeAll(async () => {
  await plane.create(definition('Cart', 'v1', ['v1']), definition('Order', 'v1', ['v1']));
  await kubectl('wait', 'crd', '--all', '--for=condition=Established');
  await kubectl('apply', '-f', join(import.meta.dirname, 'backup-export.yaml'));
  await kubectl('create', 'quota', 'lost', '--hard=pods=10');
  await kubectl('create', 'quota', 'also-lost', '--hard=pods=10');
  await reaches('pv/disk', 'Bound');
  await reaches('pvc/data-db-0', 'Bound');
  await kubectl('wait', 'job/done', '--for=condition=Complete');
  saved = await texts();
  await backUp();
  copy = await serveCopy();
}, 300_000);
afterAll(() => copy?.[Symbol.dispose]());

it('the copy is read-only, and refuses the administrator of the live cluster', async () => {
  const own = `--kubeconfig=${written('copy.conf', copy.kubeconfig)}`;
  expect(await kubectl(own, 'get', 'deployments', '-o', 'name')).toBe('deployment.apps/web\n');
  await expect(kubectl(own, 'delete', 'deployment', 'web')).rejects.toThrow('"read-only-backup" cannot delete');
  const { server } = JSON.parse(copy.kubeconfig).clusters[0].cluster;
  const ca = `--certificate-authority=${join(processes.dir, 'apiserver.crt')}`;
  await expect(kubectl(`--server=${server}`, ca, 'get', '--raw', '/api')).rejects.toThrow('must be logged in');
});

it('an export names what it lacks', async () => {
  const { notes, unread } = await exported();
  expect(unread).toEqual([
    expect.stringMatching(/^orders .*conversion webhook/),
    expect.stringMatching(/^resourcequotas /),
  ]);
  expect(notes.join('\n')).toMatch(/had finished.*job\/done.*metrics\.k8s\.io.*disk .* is still bound/s);
  await expect(contentOf('shoq')).rejects.toThrow('the backup has no namespace shoq');
});

it('a drill names each object without a key, and what it cannot test', async () => {
  const { counts, unread, notTested } = await readAll({
    get: (path, accept) => copy.get(path, signal, accept),
    kms: [],
  });
  expect(unread).toMatchObject(
    ['shop/also-lost', 'shop/lost'].map((name) => ({ resource: 'resourcequotas', name, cause: 'key' })),
  );
  expect(counts).toMatchObject({ secrets: 2, 'carts.example.com': 1, persistentvolumes: 1 });
  expect(notTested.map(({ what }) => what)).toEqual(['metrics.k8s.io', 'carts.example.com', 'orders.example.com']);
});

it.each([['--server-side=false'], ['--server-side', '--force-conflicts']])(
  'kubectl apply %s brings a deleted namespace back',
  async (...flags) => {
    await kubectl('delete', 'namespace', 'shop');
    await reaches('pv/disk', 'Released');
    const { manifests, notes } = await exported();
    expect(
      manifests
        .map((text) => parse(text))
        .map(({ kind, metadata }) => `${kind}/${metadata.name}`)
        .join(' '),
    ).toBe(
      'Namespace/shop ServiceAccount/robot PersistentVolume/disk PersistentVolumeClaim/data-db-0 ' +
        'ConfigMap/controls ConfigMap/tab ConfigMap/words Secret/robot Secret/sh.helm.release.v1.shop.v1 Service/db Service/web ' +
        'Deployment/web StatefulSet/db Job/pending Cart/one Pod/alone',
    );
    const text = manifests.join('---\n');
    expect(text).not.toMatch(/ownerReferences|managedFields|bind-completed|127\.0\.|token:/);
    const file = written('shop.yaml', text);
    await kubectl('apply', ...flags, '-f', file);
    await reaches('pvc/data-db-0', 'Bound');
    expect(await texts()).toBe(saved);
    const kept = 'jsonpath={.items[0].spec.clusterIP} {.items[1].spec.ports[0].nodePort} {.items[2].spec.id}';
    expect(await kubectl('get', 'service/db', 'service/web', 'cart/one', '-o', kept)).toBe(
      'None 30080 9007199254740993',
    );

    // A second apply must not take the volume from the new claim.
    await expect(kubectl('apply', ...flags, '-f', file)).rejects.toThrow(
      'persistentvolumes "disk": the object has been modified',
    );
    // Nor must the user's own manifest, after the command in the note.
    await kubectl(...(/run: kubectl (.*)/.exec(notes.join('\n'))?.[1] ?? '').split(' '));
    const own = parse(manifests[2] ?? '');
    own.metadata = { name: 'disk' };
    own.spec.claimRef = { namespace: 'shop', name: 'data-db-0' };
    await kubectl('apply', '-f', written('own.json', JSON.stringify(own)));
    const uid = await kubectl('get', 'pvc/data-db-0', '-o', 'jsonpath={.metadata.uid}');
    expect(await kubectl('get', 'pv/disk', '-o', 'jsonpath={.spec.claimRef.uid}')).toBe(uid);
  },
);

it('an old export leaves a volume to the claim that has it now', async () => {
  await plane.patch(
    { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'disk' } },
    { spec: { claimRef: { name: 'rescue', uid: null } } },
  );
  await expect(kubectl('apply', '-f', join(processes.dir, 'shop.yaml'))).rejects.toThrow('has been modified');
  expect(await kubectl('get', 'pv/disk', '-o', 'jsonpath={.spec.claimRef.name}')).toBe('rescue');
});
