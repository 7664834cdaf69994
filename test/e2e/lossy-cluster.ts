import { expect } from 'vitest';
import { compareVersions } from '../../src/model/version.ts';
import type { EtcdGateway } from './etcd-gateway.ts';
import { type ClusterYaml, createTestCluster, type TestCluster } from './harness.ts';
import { type IdentityWatch, watchIdentities } from './identity-watch.ts';
import { ofAll, processesOf, treeDifferences, treeOf } from './machine-state.ts';

export const names = ['etcd-0', 'etcd-1', 'etcd-2'];
export const DATA = '/var/lib/etcd';
/** Where the data is put aside, so that one cluster serves many cases: for keelson and for etcd it is gone. */
const ASIDE = '/var/lib/lost-member';

/** A cluster whose members lose their data, and what must be so then. */
export type LossyCluster = Awaited<ReturnType<typeof createLossyCluster>>;

/** `onLine` gets the events of the apply that makes the cluster. */
export async function createLossyCluster(
  name: string,
  onLine: (cluster: TestCluster, line: string) => void = () => {},
) {
  const cluster = await createTestCluster({
    name,
    // These cases wait until the kubelets have tried again and again. By default they wait 10 s, then 20, 40 and more.
    config: (file) => {
      file.spec.kubelet.crashLoopBackOff = { maxContainerRestartPeriod: '1s' };
      if (compareVersions(file.spec.kubernetesVersion, 'v1.35.0') < 0)
        file.spec.kubelet.featureGates = { KubeletCrashLoopBackOffMax: true };
    },
  });
  await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  await cluster.keelsonEnds(0, ['apply', '--yes', '-o', 'json'], { onLine: (line) => onLine(cluster, line) });
  const members = await cluster.gateways();
  const { clusterId } = await memberOf('etcd-0').status();
  const identities: IdentityWatch = watchIdentities(members);

  function memberOf(host: string): EtcdGateway {
    const member = members.find((m) => m.name === host);
    if (member === undefined) throw new Error(`no member ${host}`);
    return member;
  }

  /** Refused with these codes, and nothing was written on any machine, nor anything started or stopped. */
  async function expectRefused(codes: readonly string[]): Promise<void> {
    const look = async () => ({
      trees: await ofAll(cluster.machines(), (m) => treeOf(m, ['/etc'], ['/etc'])),
      kubelets: await ofAll(cluster.machines(), async (m) => (await processesOf(m)).kubelet),
    });
    const before = await look();
    const ran = await cluster.keelsonEnds(5, ['apply', '--yes', '-o', 'json']);
    const { error, exitCode }: ClusterYaml = JSON.parse(ran.stderr.slice(ran.stderr.indexOf('{')));
    const told = [error.code, ...(error.findings ?? []).map((f: { code: string }) => f.code)];
    expect(exitCode).toBe(5);
    expect(new Set(told)).toEqual(new Set(codes));
    expect(error.action).toMatch(/\w/);
    const plan = await cluster.document(5, ['plan']);
    expect(plan.steps).toEqual([]);
    expect(new Set(plan.refusals.map((f: { code: string }) => f.code))).toEqual(new Set(codes));
    const after = await look();
    for (const name of names) {
      const [old, now] = [before.trees[name], after.trees[name]];
      if (old === undefined || now === undefined) throw new Error(`${name} was not looked at`);
      expect(treeDifferences(old, now)).toEqual([]);
    }
    expect(after.kubelets).toEqual(before.kubelets);
  }

  async function expectUnhealthy(lost: readonly string[]): Promise<ClusterYaml> {
    const status = await cluster.document(3, ['status']);
    expect(status.healthy).toBe(false);
    const told = status.findings.map((f: { code: string; host?: string }) => [f.code, f.host]);
    if (lost.length === names.length) expect(told).toContainEqual(['safety.all-data-gone', undefined]);
    for (const name of lost) {
      const member = status.etcd.members.find((m: { host: string }) => m.host === name);
      expect(member).toMatchObject({ healthy: false });
      expect(member.problems.join('; ')).toMatch(/data is gone/);
      if (lost.length < names.length) expect(told).toContainEqual(['safety.data-gone', name]);
    }
    return status;
  }

  /** What the last attempt of each kubelet to start etcd was, just before its data is lost. */
  const attemptsOf = (lost: readonly string[]) =>
    Promise.all(lost.map(async (name) => [name, await lastAttempt(name)] as const));

  /** The kubelets have tried to start etcd again and again, and none of these has ever answered. */
  async function expectNeverBack(before: Awaited<ReturnType<typeof attemptsOf>>, since: number): Promise<void> {
    for (const [name, first] of before) {
      const more = async () => (await lastAttempt(name)) - first;
      const message = `the kubelet on ${name} starts etcd again and again`;
      await expect.poll(more, { timeout: 90_000, interval: 200, message }).toBeGreaterThanOrEqual(2);
    }
    const lost = before.map(([name]) => name);
    expect(identities.answeredSince(since).filter((name) => lost.includes(name))).toEqual([]);
    expect([...identities.clusters()]).toEqual([clusterId]);
  }

  /** The kubelet numbers the logs of a container's attempts. */
  async function lastAttempt(name: string): Promise<number> {
    const script = 'ls -d /var/log/pods/*/etcd/*.log | sed -n "s/.*\\/\\([0-9]*\\)\\.log$/\\1/p"';
    const { stdout } = await cluster.machine(name).exec(['sh', '-c', script], { allowFailure: true });
    return Math.max(-1, ...stdout.split('\n').flatMap((line) => (line === '' ? [] : [Number(line)])));
  }

  const killEtcd = (name: string) =>
    cluster.machine(name).exec(['pkill', '-KILL', '-x', 'etcd'], { allowFailure: true });
  // A rename, never a copy: what a running etcd writes meanwhile is then in the files that come back.
  const rename = (from: string, to: string) =>
    `i=$(stat -c %i ${from}); mv -T ${from} ${to}; [ "$(stat -c %i ${to})" = "$i" ]`;
  const takeData = (name: string) =>
    cluster.machine(name).exec(['sh', '-euc', `rm -rf ${ASIDE}; ${rename(`${DATA}/member`, ASIDE)}`]);

  async function bringBack(name: string): Promise<void> {
    const script = `
      systemctl stop kubelet
      # A container that was being made when the kubelet ended still starts.
      n=0; while [ $n -lt 10 ]; do if pkill -KILL -x etcd; then n=0; else n=$((n + 1)); fi; sleep 0.1; done
      rm -rf ${DATA}/member; ${rename(ASIDE, `${DATA}/member`)}
      systemctl start kubelet`;
    await cluster.machine(name).exec(['sh', '-euc', script]);
  }

  async function expectHealthy(): Promise<void> {
    const problems = async () => {
      const ran = await cluster.keelson(['status', '-o', 'json']);
      return ran.exitCode === 0 ? [] : ((JSON.parse(ran.stdout) as ClusterYaml).findings ?? [ran.stderr]);
    };
    await expect.poll(problems, { timeout: 120_000, interval: 500 }).toEqual([]);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  }

  /** The others give the member their data. */
  async function replace(name: string): Promise<void> {
    const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
    expect(plan.stdout).toContain(`replace the member of etcd on ${name}, whose data is gone`);
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    await expectHealthy();
    expect([...identities.clusters()]).toEqual([clusterId]);
  }

  return {
    cluster,
    members,
    identities,
    clusterId,
    memberOf,
    expectRefused,
    expectUnhealthy,
    attemptsOf,
    expectNeverBack,
    expectHealthy,
    killEtcd,
    takeData,
    bringBack,
    replace,
    [Symbol.asyncDispose]: async () => {
      await identities.stop();
      await cluster[Symbol.asyncDispose]();
    },
  };
}
