import { describe, expect, it } from 'vitest';
import type { PodTrouble } from '../../diagnosis/pod-trouble.ts';
import { type Advice, remediesOf, wordsFor } from '../../model/advice.ts';
import type { ErrorCode } from '../../model/codes.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { hostId } from '../../model/ids.ts';
import { statusReport } from '../../operations/status/status.ts';
import { answering } from '../../testing/views/members.ts';
import { CLUSTER_HOSTS, kubeFacts, runningCluster } from '../../testing/views/nodes.ts';
import { madePlan, plannedStep } from '../../testing/views/plan.ts';
import { AT, known, openVault, type Scene, scene } from '../../testing/views/scene.ts';
import { ALL_ALIKE, OF_SICK_MACHINE, withGeneralRemedy } from './general-remedy.ts';

const REBUILD = 'run keelson apply --rebuild cp-1';
const movesOf = (advice: Advice = { action: '' }) => remediesOf(advice).flatMap(({ moves }) => moves.map(wordsFor));
const on = (host: string, code: ErrorCode, action?: string) =>
  finding(code, 'error', 'it fails', { host: hostId(host), action });

function advised(findings: readonly Finding[], change: Scene = {}, plan = madePlan()) {
  return withGeneralRemedy(findings, scene(runningCluster(change)).view, plan)[0];
}

describe.each(Object.keys(OF_SICK_MACHINE) as ErrorCode[])('%s', (code) => {
  it('ends in a rebuild, after an apply if that has something to do there', () => {
    expect(movesOf(advised([on('cp-1', code)]))).toEqual([REBUILD]);
    const plan = madePlan([plannedStep('node-kubelet', { on: hostId('cp-1'), changes: [{ summary: 'start it' }] })]);
    expect(movesOf(advised([on('cp-1', code)], {}, plan))).toEqual(['run keelson apply', REBUILD]);
  });

  it('offers none if all nodes fail alike, the cause lies elsewhere, or SSH fails', () => {
    expect(advised(CLUSTER_HOSTS.map(({ name }) => on(name, code)))?.action).toBe(ALL_ALIKE.action);
    expect(movesOf(advised([{ ...on('cp-1', code), cause: { code: 'status.endpoint' } }]))).not.toContain(REBUILD);
    expect(movesOf(advised([on('cp-1', code)], { away: ['cp-1'] }))).not.toContain(REBUILD);
  });
});

it('a command that users copy stays at the end of its advice', () => {
  const found = advised([on('cp-1', 'node.no-pod', 'Delete the pod: kubectl delete pod web')]);
  expect([movesOf(found), found?.action]).toEqual([[REBUILD], expect.stringMatching(/kubectl delete pod web$/)]);
});

it('a machine that only runs etcd is replaced, not rebuilt', () => {
  const endpoints = new Map([0, 1, 2].map((n) => [hostId(`etcd-${n}`), answering(n)]));
  const { view } = scene({ vault: openVault('handed-over'), etcd: known({ endpoints }) });
  const [found] = withGeneralRemedy([on('etcd-0', 'status.kubelet')], view, madePlan());
  expect(found?.action).toBe(
    'Run keelson apply: it starts the kubelet. If that does not help, replace etcd-0 with another machine.',
  );
});

it.each([
  [3, [REBUILD]],
  [0, []],
])('a kube-proxy that is ready on %i of 4 nodes gets %j', (ready, moves) => {
  const workloads = [{ kind: 'DaemonSet', namespace: 'kube-system', name: 'kube-proxy', wanted: 4, ready } as const];
  const pod = { node: 'cp-1', pod: 'kube-system/kube-proxy-1', uid: 'u', why: 'exec format error' };
  const troubles: PodTrouble[] = [{ ...pod, owned: true, lasting: true, certain: false }];
  const { view, preflight } = scene(runningCluster({ kube: kubeFacts({ cluster: { workloads } }) }));
  const [found] = statusReport({ view, result: madePlan() }, preflight, new Date(AT), { troubles }).findings;
  expect([found?.message, movesOf(found)]).toEqual([expect.stringContaining(pod.why), moves]);
});
