import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { stringify } from 'yaml';
import type { Machine } from '../../lab/index.ts';
import { restoreBlocks } from '../scenarios/adoption/restore-steps.ts';
import { createByHand, edits, expectEdits, loginTo } from './by-hand.ts';
import type { TestCluster } from './harness.ts';
import { kubectl } from './nodes.ts';
import { edit, sh } from './plain-kubeadm.ts';

const PATIENT = { timeout: 300_000, interval: 1_000 };
const LONG = { timeout: 1_200_000 };
const SERVER = '/etc/kubernetes/manifests/kube-apiserver.yaml';
const AUDIT = { policy: '/etc/kubernetes/requests.yaml', log: '/var/log/requests/api/requests.log' };
const CONTAINERD = '/etc/containerd/config.toml';
const MARK = '# edited by hand';

/** Declares the cases that follow a backup's RESTORE.txt word for word. They have a cluster of their own, because they destroy its control plane. */
export function restoreTextCases(): void {
  describe('RESTORE.txt, followed word for word, brings back a cluster made by hand', () => {
    let cluster: TestCluster;
    beforeAll(async () => {
      cluster = await createByHand('e2e-by-text', 'single', { inUse: false });
      const first = cluster.machine('cp-0');
      await addWhatNewMachinesLack(first);
    }, LONG.timeout);
    afterAll(() => cluster?.[Symbol.asyncDispose]());

    it('on the same machine, to undo a deletion', LONG, async () => {
      const opened = await backUpAndChange(cluster);
      const first = cluster.machine('cp-0');
      await sh(first, 'cp /bin/sleep /root/etcd; systemd-run --unit application /root/etcd infinity');
      await follow(cluster, opened, [2, 3, 4]);
      expect(await sh(first, 'systemctl is-active application && systemctl stop application')).toBe('active');
      await expectRestored(cluster);
    });

    it('on the same machine, whose keys were deleted while its pods run', LONG, async () => {
      const opened = await backUpAndChange(cluster);
      await sh(cluster.machine('cp-0'), `rm -r /etc/kubernetes/pki /etc/kubernetes/*.conf ${edits.encryptionFile}`);
      await follow(cluster, opened, [1, 2, 3, 4]);
      await expectRestored(cluster);
    });

    it('on a new machine', LONG, async () => {
      const opened = await backUpAndChange(cluster);
      const fresh = await cluster.lab.exchange('cp-0');
      // The text asks for a machine that is prepared as for kubeadm.
      await sh(fresh, 'test ! -e /etc/kubernetes/pki; sysctl -w net.ipv4.ip_forward=1; systemctl start containerd');
      await sh(fresh, `mkdir -p /etc/containerd; printf '\\n# of the new machine\\n' >>${CONTAINERD}`);
      await follow(cluster, opened, [1, 2, 3, 4]);
      await expectRestored(cluster);
      expect(await fresh.readFile(CONTAINERD)).toContain(MARK);
      expect(await sh(fresh, `cat ${CONTAINERD}.before-restore-*`)).toContain('# of the new machine');
      expect(await sh(fresh, 'stat -c %a /etc/hosts')).toBe('644');
    });
  });
}

/** Adds an audit log as kubernetes.io shows it, a name for the API server that only /etc/hosts knows, and a line in containerd's configuration. */
async function addWhatNewMachinesLack(machine: Machine): Promise<void> {
  const policy = { apiVersion: 'audit.k8s.io/v1', kind: 'Policy', rules: [{ level: 'None' }] };
  await machine.writeFile(AUDIT.policy, stringify(policy));
  await sh(
    machine,
    `mkdir -p "$(dirname ${AUDIT.log})"
    printf '\\n%s\\n' '${MARK}' >>${CONTAINERD}
    echo '${machine.address} ${edits.san}' >>/etc/hosts
    sed -i 's|server: https://[^:]*:|server: https://${edits.san}:|' /etc/kubernetes/{admin,kubelet}.conf`,
  );
  await edit(machine, SERVER, ({ spec }) => {
    spec.containers[0].command.push(`--audit-policy-file=${AUDIT.policy}`, `--audit-log-path=${AUDIT.log}`);
    for (const [name, path, type] of [
      ['requests-policy', AUDIT.policy, 'File'],
      ['requests-log', AUDIT.log, 'FileOrCreate'],
    ]) {
      spec.containers[0].volumeMounts.push({ name, mountPath: path });
      spec.volumes.push({ name, hostPath: { path, type } });
    }
  });
  await sh(machine, 'systemctl restart kubelet');
  await vi.waitFor(async () => {
    await sh(machine, `grep -qa ${AUDIT.log} /proc/$(pidof kube-apiserver)/cmdline`);
    await kubectl(machine, 'get', '--raw=/readyz');
  }, PATIENT);
}

/** Makes a backup, and then changes the cluster. Returns the directory with the opened backup. */
async function backUpAndChange(cluster: TestCluster): Promise<string> {
  const folder = mkdtempSync(join(cluster.home, 'backup-'));
  const [file, opened] = [join(folder, 'lab.backup'), join(folder, 'opened')];
  await cluster.keelsonEnds(0, ['backup', 'create', '--out', file, '--host', ...loginTo(cluster)]);
  await cluster.keelsonEnds(0, ['backup', 'open', file, '--to', opened]);
  await kubectl(cluster.machine('cp-0'), 'delete', 'secret', 'kept');
  await kubectl(cluster.machine('cp-0'), 'create', 'configmap', 'later');
  return opened;
}

/** Copies what the text asks for to the control plane, and runs all commands of these steps. Each command must succeed. */
async function follow(cluster: TestCluster, opened: string, steps: readonly number[]): Promise<void> {
  const first = cluster.machine('cp-0');
  const archive = execFileSync('tar', ['-cf', '-', 'etcd.db', 'machines/cp-0'], { cwd: opened, maxBuffer: 2 ** 28 });
  await first.writeFile('/root/copy.tar', archive, 0o600);
  await sh(first, 'rm -rf /root/copy; mkdir /root/copy; tar -xf /root/copy.tar -C /root/copy');
  const text = readFileSync(join(opened, 'RESTORE.txt'), 'utf8');
  await sh(first, /^This installs it: `(.+)`$/m.exec(text)?.[1] ?? 'false');
  const blocks = restoreBlocks(text);
  expect(blocks.map(({ step, on }) => `${step} ${on}`)).toEqual([
    '1 cp-0',
    '2 cp-0',
    '3 cp-0',
    '4 cp-0',
    '4 each worker',
  ]);
  for (const { on, script } of blocks.filter(({ step }) => steps.includes(step))) {
    const [machine, directory] = on === 'cp-0' ? [first, '/root/copy'] : [cluster.machine('worker-0'), '/root'];
    await machine.exec(['sh', '-ec', `cd ${directory}\n${script}`], { timeoutMs: PATIENT.timeout });
  }
}

/** Expects the backup's data, and a cluster that works. The snapshot also says that all Nodes are ready, so only new Leases and new pods prove that. */
async function expectRestored(cluster: TestCluster): Promise<void> {
  const [first, since] = [cluster.machine('cp-0'), Date.now()];
  await vi.waitFor(async () => {
    for (const { name } of cluster.machines()) {
      const renewed = await kubectl(
        first,
        '-n',
        'kube-node-lease',
        'get',
        'lease',
        name,
        '-o=jsonpath={.spec.renewTime}',
      );
      expect(Date.parse(renewed), `the Lease of ${name}`).toBeGreaterThan(since);
    }
  }, PATIENT);
  await expectEdits(cluster.lab);
  expect(await kubectl(first, 'get', 'configmap', 'later', '--ignore-not-found')).toBe('');
  const rollout = 'kubectl --kubeconfig=/etc/kubernetes/admin.conf -n kube-system rollout';
  await sh(first, `${rollout} restart deployment/coredns; ${rollout} status deployment/coredns --timeout=600s`);
  expect(await sh(first, 'systemctl is-enabled kubelet')).toBe('enabled');
}
