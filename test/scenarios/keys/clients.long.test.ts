import { expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { publicKeySha256 } from '../../../src/model/x509.ts';
import { isAccepted } from '../../../src/testing/sim/trust.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { edited } from '../life/edits.ts';
import { become } from '../sim/changing.ts';
import { recover } from '../sim/recovering.ts';
import { ALL_STOLEN, CA, operatorOf } from './operator.ts';

const SERVING = '/var/lib/kubelet/pki/kubelet.crt';
const MONITORED = { changed: ['monitoring and add-ons'] } as const;

it.each([['service-account-key'], ['all']] as const)(
  'the pod network has a token that works after rotate %s',
  async (name) => {
    const { sim, rotate } = await operatorOf('stacked-1+1');
    expect([await rotate({ names: [name], passes: 6 }), sim.kube.staleClients()]).toEqual(['done', []]);
  },
);

it('a rotation with --yes pauses before it cuts off a node that cluster.yaml does not list', async () => {
  const { sim, shape, rotate, apply } = await operatorOf('stacked-1+2');
  const fewer = edited(shape, { removes: 'worker-1' }) ?? expect.fail('no such edit');
  sim.vault = emptyVault();
  become(sim, fewer);
  await recover(sim, fewer);
  await apply(fewer);
  const notes: string[] = [];
  await rotate({ names: ['kubernetes-ca'], note: (text) => notes.push(text) }, fewer);
  expect(notes.join('\n')).toMatch(/is paused before its last pass.*locks their kubelets out: worker-1/s);
  expect(sim.vault.keyRotation?.pass).toBe('issue');
});

it('a worker that was removed during a rotation is told that it has missed it', async () => {
  const { sim, shape, rotate, apply, missed } = await operatorOf('stacked-1+2');
  const fewer = edited(shape, { removes: 'worker-1' }) ?? expect.fail('no such edit');
  sim.powerOff(hostId('worker-1'));
  await missed();
  expect([await apply(fewer), await rotate({ names: ['kubernetes-ca'], passes: 3 }, fewer)]).toEqual(['done', 'done']);
  sim.powerOn(hostId('worker-1'));
  await sim.clock.advance(60_000);
  expect(await apply(shape)).toContain('worker-1 has missed a rotation of the Kubernetes CA');
});

it('clients of the old CA accept the kubelets in the second pass', async () => {
  const { rotate, textOn, apply } = await operatorOf('stacked-1+1', MONITORED);
  const former = textOn('cp-0', CA);
  expect(await rotate({ names: ['kubernetes-ca'], passes: 2 })).toBe('waits');
  expect(isAccepted(textOn('worker-0', SERVING), former)).toBe(true);
  expect([await rotate({ names: ['kubernetes-ca'] }), await apply()]).toEqual(['done', 'nothing-to-do']);
});

it.each([
  ['restarts', { verifiesKubelets: true }, false],
  ['goes on', {}, true],
] as const)('an API server %s when kubelets get the new CA, with %o', async (_what, more, isSame) => {
  const { sim, rotate } = await operatorOf('stacked-1+1', { ...MONITORED, ...more });
  const startedAt = () => sim.kube.startOf(sim.machines.get(hostId('cp-0')) ?? expect.fail('no cp-0'));
  const before = startedAt();
  expect(await rotate({ names: ['kubernetes-ca'], passes: 2 })).toBe('waits');
  expect(startedAt() === before).toBe(isSame);
});

it('a rotation with --yes pauses before its last pass while an extension API server does not answer', async () => {
  const { sim, rotate } = await operatorOf('stacked-1+1');
  for (const [name, status] of Object.entries({ 'v1.down.example.com': 'False', 'v1.up.example.com': 'True' }))
    sim.kube.stores()[0]?.put(
      {
        apiVersion: 'apiregistration.k8s.io/v1',
        kind: 'APIService',
        metadata: { name },
        status: { conditions: [{ type: 'Available', status }] },
      },
      'a user',
    );
  const notes: string[] = [];
  await rotate({ names: ['front-proxy-ca'], note: (text) => notes.push(text) });
  expect(notes.join('\n')).toMatch(
    /is paused before its last pass.*because of the new keys: v1\.down\.example\.com\b(?!,)/s,
  );
  expect(sim.vault.keyRotation?.pass).toBe('issue');
});

it('a kubelet gets a new serving key after a theft', async () => {
  const { rotate, textOn } = await operatorOf('stacked-1+1', MONITORED);
  const stolen = publicKeySha256(textOn('cp-0', SERVING));
  expect(await rotate(ALL_STOLEN)).toBe('done');
  expect(publicKeySha256(textOn('cp-0', SERVING))).not.toBe(stolen);
});

it('the machines that make backups follow each change of the vault, and nothing is left for apply', async () => {
  const { rotate, textOn, apply } = await operatorOf('stacked-1+1', {
    changed: ['backups to a file server'],
    encryption: ['secrets'],
  });
  const keys = () => JSON.parse(textOn('cp-0', '/etc/keelson/backup/keys.json')).inUse as string[];
  const before = keys();
  expect([before.length, await apply()]).toEqual([5, 'nothing-to-do']);
  expect([await rotate(ALL_STOLEN), await apply()]).toEqual(['done', 'nothing-to-do']);
  expect([keys().length, keys().filter((id) => before.includes(id))]).toEqual([5, []]);
});
