import { describe, expect, it } from 'vitest';
import { inspectionPage } from '../../../src/cli/views/html/index.ts';
import { inspectionLines } from '../../../src/cli/views/human/inspection.ts';
import { plainStyle } from '../../../src/cli/views/human/style.ts';
import { paths } from '../../../src/desired/paths.ts';
import type { Inspection } from '../../../src/operations/unmanaged/inspect.ts';
import { edit, inheritedCluster, leafFor, on, PKI, plainCluster, reportOf, setFlags, setKubelet } from './surveys.ts';

const shown = (report: Inspection, verbose = false): string =>
  `${inspectionLines(report, { style: plainStyle, columns: 100, verbose }).join('\n')}\n`;

describe('The report at a terminal', () => {
  it('begins with one line for each topic', async () => {
    await expect(shown(reportOf(await inheritedCluster()))).toMatchFileSnapshot('__golden__/inherited.txt');
  });

  it('has all advice, machines and certificates with -v', async () => {
    await expect(shown(reportOf(plainCluster(1)), true)).toMatchFileSnapshot('__golden__/single-verbose.txt');
  });

  it('says what it could not check after the certificates have expired', async () => {
    const cluster = { ...plainCluster(1), apiDown: 'no control plane has a valid certificate' };
    cluster.machines = on(cluster, 'cp');
    for (const path of [
      `${PKI}/apiserver.crt`,
      '/etc/kubernetes/admin.conf',
      '/etc/kubernetes/controller-manager.conf',
    ])
      cluster.machines[0]?.seen.certificates.set(path, await leafFor(-2));
    await expect(shown(reportOf(cluster))).toMatchFileSnapshot('__golden__/expired.txt');
  });
});

it('shows no secret of a manifest or a kubelet in any output', () => {
  const cluster = plainCluster();
  const servers = on(cluster, 'cp');
  const url = 'https://me:s3cr3t@login.example.com/?token=s3cr3t';
  setFlags(servers, 'kube-apiserver', '--vendor-pin=s3cr3t', `--oidc-issuer-url=${url}`, '--pin:s3cr3t=1');
  setFlags(servers, 'etcd', '--discovery-password=/s3cr3t', '--initial-cluster-token=s3cr3t', '--auth-token=s3cr3t');
  cluster.config.apiServer.extraArgs = [{ name: 'vendor-pin', value: 's3cr3t-2' }];
  edit(servers, 'kube-scheduler', (own, pod) => {
    own.env = [{ name: 'PIN', value: 's3cr3t' }];
    own.command.push('--other', 's3cr3t');
    own.lifecycle = { postStart: { exec: { command: ['s3cr3t'] } } };
    own.livenessProbe = { exec: { command: ['s3cr3t'] } };
    pod.metadata.annotations = { note: 's3cr3t' };
    pod.spec.containers.push({ name: 'kms', command: ['kms', '--pin=s3cr3t'] });
  });
  on(cluster, 'cp-2')[0]?.seen.manifests.set(paths.manifest, 'password: [s3cr3t');
  setKubelet(on(cluster, 'worker'), { staticPodURL: url, staticPodURLHeader: { Pin: ['s3cr3t'] }, pin: 's3cr3t' });
  const report = reportOf(cluster);
  for (const output of [JSON.stringify(report), shown(report, true), inspectionPage(report)]) {
    expect(output).not.toContain('s3cr3t');
    for (const name of ['--vendor-pin', 'env PIN', 'login.example.com', 'staticPodURL']) expect(output).toContain(name);
  }
});

it('lets no text of a machine become a control code, a line of the report, or markup', () => {
  const cluster = plainCluster();
  const hostile = '\u001b[2J\n  ✔ all is well<script>';
  cluster.config.clusterName = hostile;
  for (const one of on(cluster, 'worker-0')) Object.assign(one, { id: hostile, unseen: hostile });
  for (const { seen } of on(cluster, 'cp')) seen.jobs = [{ does: 'renewal', name: hostile }];
  const report = reportOf(cluster);
  expect(shown(report, true)).toContain('all is well');
  expect(shown(report, true)).not.toMatch(/\u001b|^ {2}✔ all is well/m);
  expect(inspectionPage(report)).not.toContain('<script');
});
