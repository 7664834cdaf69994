import { describe, expect, it } from 'vitest';
import { componentManifests, nextManifest } from '../../../desired/components.ts';
import { paths } from '../../../desired/paths.ts';
import type { View } from '../../../facts/types.ts';
import { hostId } from '../../../model/ids.ts';
import { createIssuer } from '../../../pki/issuer.ts';
import { manualClock } from '../../../testing/manual-clock.ts';
import { filesFact } from '../../../testing/views/facts.ts';
import { controlPlaneNode, kubeNode } from '../../../testing/views/nodes.ts';
import { openVault } from '../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../testing/views/stacked.ts';
import { done, worldWith } from '../../../testing/world.ts';
import { kubeconfigRenewed } from './kubeconfig-renewed.ts';

const on = hostId('cp-0');
const issuer = createIssuer({ clock: manualClock() });
const ca = await issuer.createCa({ commonName: 'kubernetes', algorithm: 'ecdsa-p256', validitySeconds: 315_360_000 });
/** The scene is read on the first day of 2026, when the clock begins. */
const lasting = async (days: number): Promise<string> => {
  const spec = { commonName: 'somebody', ekus: ['clientAuth'], dns: [], ips: [], algorithm: 'ecdsa-p256' } as const;
  return (await issuer.issue({ ...spec, validitySeconds: days * 86_400 }, ca)).certificate;
};

const MANIFEST = componentManifests['kube-scheduler'];

async function viewAfter(days: number, name: string, hasKubeVip = false): Promise<View> {
  const node = { ...controlPlaneNode, kubeconfigCertificates: new Map([[name, await lasting(90)]]) };
  const labels = { 'node-role.kubernetes.io/control-plane': '' };
  const controlPlane = '    loadBalancer: { kind: kube-vip, virtualIP: 10.77.0.100 }\n';
  const more = hasKubeVip ? { controlPlane, endpoint: '10.77.0.100:6443' } : {};
  const files = filesFact({ [hasKubeVip ? paths.kubeVipManifest : MANIFEST]: 'a manifest\n' });
  const view = nodesView(stackedConfig({ source: 'preinstalled', ...more }), {
    vault: openVault('handed-over'),
    hosts: { 'cp-0': { node, files } },
    kube: { cluster: { nodes: new Map([['cp-0', kubeNode({ labels })]]) } },
  });
  const seen = view.facts.hosts.get(on);
  if (seen?.files.is !== 'known') throw new Error('the scene has no files');
  const at = new Date(Date.UTC(2026, 0, 1) + days * 86_400_000).toISOString();
  return { ...view, facts: { ...view.facts, hosts: new Map([[on, { ...seen, files: { ...seen.files, at } }]]) } };
}

async function verdict(days: number, name: 'admin' | 'scheduler') {
  const check = kubeconfigRenewed.bind({ name }, on).judge(await viewAfter(days, name));
  return check.is === 'needed' ? [check.risk, ...check.changes.map(({ summary }) => summary)] : check.is;
}

describe('a kubeconfig', () => {
  it('is made again when a third of its certificate’s life is left', async () => {
    expect(await verdict(50, 'admin')).toBe('satisfied');
    expect(await verdict(70, 'admin')).toEqual([
      'safe',
      'make /etc/kubernetes/admin.conf again: its certificate expires on 2026-04-01',
    ]);
  });

  it('is read by its component only when that starts again', async () => {
    expect(await verdict(70, 'scheduler')).toEqual([
      'disruptive',
      'make /etc/kubernetes/scheduler.conf again: its certificate expires on 2026-04-01',
      'restart kube-scheduler, which reads it',
    ]);
  });

  it.each([
    ['scheduler', 'kube-scheduler'],
    ['admin', 'kube-vip'],
  ] as const)('%s.conf goes only when the manifest lies ready with which %s starts again', async (name, pod) => {
    const did: string[] = [];
    const world = worldWith({
      clock: manualClock(),
      host: {
        id: on,
        run: async ({ builder }) => {
          did.push(builder);
          return builder === 'exchange-component' ? { ...done(), exitCode: 1 } : done();
        },
        putFiles: async (files) => {
          did.push(`put ${files.map(({ path }) => path).join(' ')}`);
          return files.map(() => 'written');
        },
      },
    });
    const step = kubeconfigRenewed.bind({ name }, on);
    await expect(step.apply(world, await viewAfter(70, name, pod === 'kube-vip'))).rejects.toThrow();
    expect(did).toEqual([`put ${nextManifest(pod)}`, 'remove-paths', 'kubeadm-kubeconfigs', 'exchange-component']);
  });
});
