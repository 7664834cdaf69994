import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { addBackupTools, BACKUP_TOOLS } from '../../../lab/backup-tools-image.ts';
import { keepLogs } from '../../../lab/logs.ts';
import { createSet, createSetNodes, type TestSet } from '../../e2e/etcd-sets.ts';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';

/** Each member needs a node of its own, so every EtcdCluster of three members has one on each of these. */
export const NODES = ['cp-0', 'worker-0', 'worker-1'];
/** These nodes are cordoned, except while `etcd` has five members. */
export const SPARE_NODES = ['worker-2', 'worker-3'];
export const PODS = ['etcd-0', 'etcd-1', 'etcd-2'];
export const NO_TLS = { tls: { clients: false, peers: false } };

/** The EtcdCluster `etcd`. */
let main: TestSet;

export async function createSite(): Promise<TestCluster> {
  const cluster = await createSetNodes('journey-set', 4);
  try {
    await ctl(cluster, 'cordon', ...SPARE_NODES);
    await addBackupTools(NODES.map(cluster.machine));
    // Its user gets the permissions for backups, which come later.
    main = await createSet(cluster, 'etcd', { backup: sshBackup(cluster) });
    main.edit((spec) => {
      delete spec.backup;
    });
    return cluster;
  } catch (error) {
    await keepLogs(cluster.lab.name);
    await cluster[Symbol.asyncDispose]();
    throw error;
  }
}

/** Expects that `etcd` is healthy, and that its plan is empty. Nothing is asked twice: keelson itself must have waited. */
export async function setSettled(): Promise<void> {
  const [status] = await Promise.all([main.document(0, ['status']), expectEmptyPlan(main)]);
  expect(status).toMatchObject({ healthy: true });
}

/** Returns a case that changes `etcd`. After a failure it applies the previous configuration, for the sake of later cases. */
export function onEtcd(name: string, run: (cluster: TestCluster, set: TestSet) => Promise<unknown>): Case {
  return {
    name,
    run: async (cluster) => {
      let before: ClusterYaml;
      main.edit((spec) => {
        before = structuredClone(spec);
      });
      try {
        await run(cluster, main);
      } catch (error) {
        await keepLogs(cluster.lab.name);
        main.edit((spec) => {
          for (const key of Object.keys(spec)) delete spec[key];
          Object.assign(spec, before);
        });
        await main.start(['apply', '--yes']).done;
        throw error;
      }
    },
  };
}

/** The same for a case that no other one builds on or follows, so that nothing is rolled back. */
export function lastOnEtcd(name: string, run: (cluster: TestCluster, set: TestSet) => Promise<unknown>): Case {
  return { name, last: true, run: (cluster) => run(cluster, main) };
}

/** Configures a second EtcdCluster, and resets it afterwards. */
export async function withSet(
  cluster: TestCluster,
  name: string,
  spec: object,
  run: (set: TestSet) => Promise<unknown>,
): Promise<void> {
  await freeUnclaimedVolumes(cluster);
  const set = await createSet(cluster, name, spec);
  // A case may leave an etcd that gives no backup.
  const reset = ['reset', '--skip-backup', '--confirm', name];
  try {
    await run(set);
  } catch (error) {
    await keepLogs(cluster.lab.name);
    await set.start(reset).done;
    throw error;
  }
  await set.keelsonEnds(0, reset);
}

/** Expects that `reset` has removed all of this EtcdCluster, and has left `etcd` alone. */
export async function expectRemoved(cluster: TestCluster, name: string): Promise<void> {
  const left = await ctl(cluster, 'get', 'all,pvc,cm,secrets,certificates,pdb,netpol', '-o', 'name');
  expect(left).not.toMatch(new RegExp(`/(?:etcd-data-)?${name}`));
  expect(left).toContain('pod/etcd-0');
}

export interface Volume {
  readonly name: string;
  readonly node: string;
  readonly directory: string;
  /** The name and the uid of the claim that has the volume, or had it last. */
  readonly claim: { readonly name: string; readonly uid: string } | undefined;
}

export async function volumesOf(cluster: TestCluster): Promise<Volume[]> {
  const { items } = JSON.parse(await ctl(cluster, 'get', 'pv', '-o', 'json'));
  return items.map(({ metadata, spec }: ClusterYaml) => ({
    name: metadata.name,
    node: spec.nodeAffinity.required.nodeSelectorTerms[0].matchExpressions[0].values[0],
    directory: spec.hostPath.path,
    claim: spec.claimRef,
  }));
}

/** Empties the volumes whose claims are gone, and offers them again. A node has too few for all cases. */
export async function freeUnclaimedVolumes(cluster: TestCluster): Promise<void> {
  const volumes = await volumesOf(cluster);
  const claims = await ctl(cluster, 'get', 'pvc', '-o', 'jsonpath={.items[*].metadata.uid}');
  const unclaimed = volumes.filter(({ claim }) => claim !== undefined && !claims.includes(claim.uid));
  if (unclaimed.length === 0) return;
  for (const { node, directory } of unclaimed)
    await cluster.machine(node).exec(['find', directory, '-mindepth', '1', '-delete']);
  const names = unclaimed.map(({ name }) => name);
  await ctl(cluster, 'patch', 'pv', ...names, '--type=merge', '--patch={"spec":{"claimRef":null}}');
}

/** Returns a `spec.backup` with a target on worker-0. Its schedule starts no backup during the journey. */
export function sshBackup(cluster: TestCluster): object {
  const url = `keeper@${cluster.machine('worker-0').address}:/srv/keeper/etcd`;
  return { image: BACKUP_TOOLS, schedule: '0 0 1 1 *', keep: { last: 1 }, to: [{ kind: 'ssh', url }] };
}

export function etcdctl(cluster: TestCluster, pod: string, ...args: readonly string[]): Promise<string> {
  return ctl(cluster, 'exec', pod, '--', 'etcdctl', ...args);
}

/** Returns etcd's own list of members, one line for each. */
export async function membersOf(cluster: TestCluster, name: string): Promise<string[]> {
  return (await etcdctl(cluster, `${name}-0`, 'member', 'list')).trim().split('\n');
}

/** Returns one field of all pods of the members. */
export function ofPods(cluster: TestCluster, name: string, field: string): Promise<string> {
  return ctl(cluster, 'get', 'pods', '-l', `app=${name}`, '-o', `jsonpath={.items[*].${field}}`);
}

/** Returns the pod of `etcd` that runs on this node. */
export async function podOn(cluster: TestCluster, node: string): Promise<string> {
  const selected = ['-l', 'app=etcd', `--field-selector=spec.nodeName=${node}`];
  return (await ctl(cluster, 'get', 'pods', ...selected, '-o', 'jsonpath={.items[0].metadata.name}')).trim();
}

export async function applyManifest(cluster: TestCluster, name: string, text: string): Promise<void> {
  await cluster.machine('cp-0').writeFile(`/root/${name}.yaml`, text);
  await ctl(cluster, 'apply', '-f', `/root/${name}.yaml`);
}

/** Renders the present configuration, and copies the manifests to cp-0. Returns their directory there. */
export async function rendered(cluster: TestCluster, set: TestSet, name: string): Promise<string> {
  const written = join(cluster.folder, name);
  await set.keelsonEnds(0, ['render', written, '--force', '-o', 'json']);
  cpSync(written, join(cluster.machine('cp-0').rootDir, 'root', name), { recursive: true });
  return `/root/${name}`;
}

/** Lets keelson's user read nodes and volumes for a while. */
export async function withReaderRole(cluster: TestCluster, name: string, run: () => Promise<unknown>): Promise<void> {
  const binding = ['clusterrolebinding', `${name}-reader`];
  const user = `--serviceaccount=default:${name}-keelson`;
  await ctl(cluster, 'create', ...binding, `--clusterrole=default-${name}-keelson`, user);
  try {
    await run();
  } finally {
    await ctl(cluster, 'delete', ...binding);
  }
}

/** Sets these fields of `spec`, if any, and runs `apply`. */
export async function apply(set: TestSet, fields: object = {}): Promise<void> {
  set.edit((spec) => Object.assign(spec, structuredClone(fields)));
  await set.keelsonEnds(0, ['apply', '--yes']);
}

/** Starts `apply`, and kills it when `watch` has ended. */
export async function killedApply(set: TestSet, watch: () => Promise<unknown>): Promise<void> {
  const running = set.start(['apply', '--yes']);
  try {
    await watch();
  } finally {
    running.kill('SIGKILL');
    await running.done;
  }
}

export async function expectEmptyPlan(set: TestSet): Promise<void> {
  await set.keelsonEnds(0, ['plan', '--detailed-exitcode']);
}

/** Returns the plan's steps. Only their titles tell the member and the cause. */
export async function stepsOf(set: TestSet): Promise<{ kind: string; title: string }[]> {
  return (await set.document(0, ['plan'])).steps.map(({ kind, title }: ClusterYaml) => ({ kind, title }));
}

export function replacement(pod: string, loss: 'data' | 'node'): { kind: string; title: string } {
  return { kind: 'set-member-joins', title: `replace ${pod}, whose ${loss} is gone` };
}

/** Waits until the plan replaces this member, which has lost its data. */
export async function plansToReplace(set: TestSet, pod: string): Promise<void> {
  await expect.poll(() => stepsOf(set), { timeout: 90_000, interval: 1_000 }).toContainEqual(replacement(pod, 'data'));
}

/** Returns the status, whether it is healthy or not. */
export async function statusOf(set: TestSet): Promise<ClusterYaml> {
  return JSON.parse((await set.start(['status', '-o', 'json']).done).stdout);
}

export async function findingsOf(set: TestSet, field: 'code' | 'message'): Promise<string[]> {
  return (await statusOf(set)).findings.map((finding: ClusterYaml) => finding[field]);
}
