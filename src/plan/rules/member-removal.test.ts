import { describe, expect, it } from 'vitest';
import { hostId, OPERATOR } from '../../model/ids.ts';
import { type LeavingScene, leavingView } from '../../testing/views/leaving.ts';
import { plannedStep } from '../../testing/views/plan.ts';
import { memberRemoval } from './member-removal.ts';

function asked(kind: string, scene: LeavingScene): string[] {
  const on = kind === 'reset-host' ? hostId('cp-9') : OPERATOR;
  const params = kind === 'reset-host' ? { scope: 'leaving' } : { host: 'cp-9' };
  return memberRemoval(plannedStep(kind, { on, params }), leavingView(scene)).map(({ code }) => code);
}

describe('a member is removed', () => {
  const removal = (scene: LeavingScene): string[] => asked('etcd-member-remove', scene);

  it('while all that stay are healthy, whatever it is itself', () => {
    expect(removal({})).toEqual([]);
    expect(removal({ ill: ['cp-9'], silent: ['cp-9'] })).toEqual([]);
  });

  it('not while another one is not, unless that one is dead and leaves as well', () => {
    expect(removal({ ill: ['cp-1'] })).toEqual(['safety.others-unhealthy']);
    const both = [{ name: 'cp-8' }, { name: 'cp-9' }];
    expect(removal({ leaving: both, ill: ['cp-8'] })).toEqual(['safety.others-unhealthy']);
    expect(removal({ leaving: both, ill: ['cp-8'], silent: ['cp-8'] })).toEqual([]);
  });

  it('not when those that stay make no quorum', () => {
    expect(removal({ ill: ['cp-1', 'cp-2'] })).toEqual(['safety.quorum']);
  });
});

describe('what is on a machine is removed', () => {
  const reset = (scene: LeavingScene): string[] => asked('reset-host', scene);

  it('when etcd counts it no more, and no pod is placed there', () => {
    expect(reset({ unlisted: ['cp-9'], cordoned: ['cp-9'] })).toEqual([]);
    expect(reset({ unlisted: ['cp-9'], nodes: ['cp-0', 'cp-1', 'cp-2'] })).toEqual([]);
    expect(reset({ leaving: [{ name: 'cp-9', role: 'load-balancer' }], nodes: null })).toEqual([]);
  });

  it('not before', () => {
    expect(reset({ cordoned: ['cp-9'] })).toEqual(['leave.still-member']);
    expect(reset({ unlisted: ['cp-9'] })).toEqual(['leave.still-node']);
    expect(reset({ unlisted: ['cp-9'], nodes: null })).toEqual(['safety.unknown-fact']);
  });

  it.each([
    [false, ['leave.last-control-plane']],
    [true, []],
  ])('not while the API server there is the last one that is ready (another is ready: %s)', (ready, codes) => {
    const { desired, facts } = leavingView({ unlisted: ['cp-9'], cordoned: ['cp-9'] });
    if (facts.kube.is !== 'known') throw new Error('the scene has a cluster');
    const server = { is: 'ok', failing: [], version: 'v1.36.3' } as const;
    const servers = new Map([
      [hostId('cp-0'), { ...server, ready }],
      [hostId('cp-9'), { ...server, ready: true }],
    ]);
    const kube = { ...facts.kube, value: { ...facts.kube.value, servers } };
    const step = plannedStep('reset-host', { on: hostId('cp-9'), params: { scope: 'leaving' } });
    expect(memberRemoval(step, { desired, facts: { ...facts, kube } }).map(({ code }) => code)).toEqual(codes);
  });
});
