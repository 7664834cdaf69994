import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { ensureBundleWithoutStore } from '../../lab/bundle/index.ts';
import { DEFAULT_VERSION } from '../model/kubernetes/minors.ts';
import { sameManifest } from '../render/manifest-difference.ts';
import { yamlText } from '../render/yaml.ts';
import { fieldsOfPatch, patchBetween } from './differences.ts';

// The real kubeadm applies each patch, and must arrive at the manifest that was edited by hand.

const folder = mkdtempSync(join(tmpdir(), 'keelson-patches-'));
let kubeadm: string;
beforeAll(async () => {
  kubeadm = join((await ensureBundleWithoutStore()).dir, 'files', 'kubeadm');
}, 3_600_000);
afterAll(() => rmSync(folder, { recursive: true }));

function render(patch: object | null): string {
  const own = mkdtempSync(join(folder, 'run-'));
  mkdirSync(join(own, 'patches'));
  if (patch !== null) writeFileSync(join(own, 'patches/kube-apiserver+strategic.yaml'), yamlText(patch));
  const apiVersion = 'kubeadm.k8s.io/v1beta4';
  const init = {
    apiVersion,
    kind: 'InitConfiguration',
    localAPIEndpoint: { advertiseAddress: '192.0.2.1' },
    nodeRegistration: { name: 'cp-0', criSocket: 'unix:///run/absent.sock' },
    patches: { directory: join(own, 'patches') },
  };
  const cluster = { apiVersion, kind: 'ClusterConfiguration', kubernetesVersion: DEFAULT_VERSION };
  writeFileSync(join(own, 'config'), `${stringify(init)}---\n${stringify(cluster)}`);
  const phase = ['init', 'phase', 'control-plane', 'apiserver', '--dry-run', '--config', join(own, 'config')];
  execFileSync(kubeadm, phase, { env: { KUBEADM_INIT_DRYRUN_DIR: own }, stdio: 'pipe' });
  return readFileSync(join(own, 'kube-apiserver.yaml'), 'utf8');
}

type Edited = ReturnType<typeof parse>;
const sidecar = { name: 'log', image: 'busybox', command: ['tail', '-f', '/log'] };
const without = (items: readonly Edited[]) => items.filter(({ name }) => name !== 'ca-certs');

it.each<[string, (container: Edited, spec: Edited) => unknown, string[]]>([
  [
    'quantities as people write them',
    (container) => Object.assign(container, { resources: { requests: { cpu: 0.5, memory: '1024Mi' } } }),
    ['resources.requests.cpu', 'resources.requests.memory'],
  ],
  [
    'variables',
    (container) =>
      Object.assign(container, {
        env: [
          { name: 'GOGC', value: '50' },
          { name: 'A', value: '$(GOGC)' },
        ],
      }),
    ['env[GOGC]', 'env[A]'],
  ],
  ['a probe that is removed', (container) => delete container.livenessProbe, ['livenessProbe']],
  [
    'a value that Go leaves out',
    (container) => Object.assign(container.livenessProbe, { initialDelaySeconds: 0 }),
    ['livenessProbe.initialDelaySeconds'],
  ],
  ['a sidecar after the component', (_container, spec) => spec.containers.push(sidecar), ['spec.containers[log]']],
  ['a sidecar before it', (_container, spec) => spec.containers.unshift(sidecar), ['spec.containers[log]']],
  [
    'a volume that is removed',
    (container, spec) => {
      container.volumeMounts = without(container.volumeMounts);
      spec.volumes = without(spec.volumes);
    },
    ['volumeMounts[/etc/ssl/certs]', 'spec.volumes[ca-certs]'],
  ],
])('a patch keeps %s', (_name, edit, fields) => {
  const made = render(null);
  const pod = parse(made);
  edit(pod.spec.containers[0], pod.spec);
  const patch = patchBetween(made, stringify(pod));
  expect(fieldsOfPatch(patch)).toEqual(fields);
  expect(sameManifest(render(patch), stringify(pod))).toBe(true);
});
