import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { NEWEST_MINOR } from '../../model/kubernetes/minors.ts';
import { untestedVersion } from '../../plan/untested-version.ts';
import { configOf } from '../../testing/views/config.ts';
import { hostTargets, type OpenOptions, openContext } from './context.ts';

it('logs in by the address that a machine has for that alone, and by the common one elsewhere', () => {
  const config = configOf(`apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  etcd: { topology: stacked }
  hosts:
    - { name: cp-0, address: 10.77.0.10, roles: [control-plane], ssh: { address: 192.0.2.10 } }
    - { name: worker-0, address: 10.77.0.11, roles: [worker] }
`);
  const located = { config, text: '', folder: '/', vaultFolder: '/', identityFile: '', knownHostsFile: '' };
  expect(hostTargets(located as Parameters<typeof hostTargets>[0]).map(({ address }) => address)).toEqual([
    '192.0.2.10',
    '10.77.0.11',
  ]);
  expect(config.spec.hosts.map(({ address }) => address)).toEqual(['10.77.0.10', '10.77.0.11']);
});

it('a changed file of an add-on makes a saved plan stale', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-context-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'cluster.yaml');
  writeFileSync(
    file,
    `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  etcd: { topology: stacked }
  addons: [./own.yaml]
  hosts:
    - { name: cp-0, address: 10.77.0.10, roles: [control-plane] }
`,
  );
  const digestWith = async (name: string): Promise<string> => {
    writeFileSync(join(folder, 'own.yaml'), `apiVersion: v1\nkind: Namespace\nmetadata: {name: ${name}}\n`);
    await using context = await openContext({ file });
    return context.subject.configDigest;
  };
  expect(await digestWith('shown')).not.toBe(await digestWith('other'));
});

it('refuses a load balancer machine in a new cluster with local load balancers, with its line', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-context-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const text = `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  etcd: { topology: stacked }
  controlPlane: { loadBalancer: { kind: local } }
  hosts:
    - { name: cp-0, address: 10.77.0.10, roles: [control-plane] }
    - { name: lb-0, address: 10.77.0.11, roles: [load-balancer] }
`;
  await expect(openContext({ file: join(folder, 'cluster.yaml'), text })).rejects.toThrow(
    /cluster\.yaml:11:\d+: spec\.hosts\[1\]\.roles: has the role load-balancer, which kind: local does not use/,
  );
});

describe('a version of Kubernetes that keelson does not know', () => {
  const open = async (ahead: number, more: string, options: Partial<OpenOptions> = {}) => {
    const folder = mkdtempSync(join(tmpdir(), 'keelson-context-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const text = `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.${NEWEST_MINOR + ahead}.0
  software: { source: preinstalled }
  etcd: { topology: stacked }
  kubelet: { aFieldOfTomorrow: true }
  hosts: [{ name: cp-0, address: 10.77.0.10, roles: [control-plane] }]
  ${more}
`;
    await using context = await openContext({ file: join(folder, 'cluster.yaml'), text, ...options });
    return untestedVersion(context.config).map(({ message }) => message);
  };
  const reason = 'allowUntestedVersion: it has a fix that we need';

  it('is refused without a reason, and two minor versions ahead', async () => {
    await expect(open(1, '')).rejects.toThrow('with a reason in spec.allowUntestedVersion');
    await expect(open(2, reason)).rejects.toThrow(/, or install a newer keelson$/);
  });

  it('is accepted with a reason, and its unknown fields with a warning', async () => {
    expect(await open(1, reason)).toEqual([
      expect.stringContaining(`but not with v1.${NEWEST_MINOR + 1}.0`),
      'this keelson does not know the field spec.kubelet.aFieldOfTomorrow',
    ]);
    await expect(open(0, reason)).rejects.toThrow('aFieldOfTomorrow: is not a field of KubeletConfiguration');
  });

  it.each([{ software: 'if-readable' }, { renew: [] }] as const)(
    'blocks no status, backup or renewal: %j',
    async (how) => {
      expect(await open(5, '', how)).toHaveLength(2);
    },
  );
});
