import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ensureBundleWithoutStore } from '../../lab/bundle/index.ts';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import { parseTexts } from '../../src/facts/files.ts';
import { Secret } from '../../src/model/secret.ts';
import { parseCertificate } from '../../src/model/x509.ts';
import { createIssuer } from '../../src/pki/issuer.ts';
import type { ReadCommand, WriteCommand } from '../../src/ports/command.ts';
import {
  certificatesIn,
  ISSUED,
  kubeadmCertificates,
  kubeadmKubeconfigs,
} from '../../src/ports/commands/kubeadm/kubeadm.ts';
import { manualClock } from '../../src/testing/manual-clock.ts';
import { machineIn } from '../scenarios/adoption/by-hand.ts';
import { founded } from '../scenarios/sim/founded.ts';
import { kubeadmRenews } from '../scenarios/sim/kubeadm-certs.ts';
import { START, shapeOf } from '../scenarios/sim/world.ts';
import { simulatedSubject } from './handler-subject.ts';
import { type KubeadmNode, startKubeadmNode } from './kubeadm-node.ts';

// The real kubeadm and the simulated one sign with CAs that are 400 days old, and must give their certificates the same dates.

const DAY_S = 86_400;
const PKI = '/etc/kubernetes/pki';
const KUBECONFIGS = ['admin', 'super-admin', 'controller-manager', 'scheduler'];
const LEAVES = ['apiserver', 'apiserver-kubelet-client', 'front-proxy-client'];
const ETCD_LEAVES = ['apiserver-etcd-client', 'etcd/server', 'etcd/peer', 'etcd/healthcheck-client'];
const confs = KUBECONFIGS.map((name) => `/etc/kubernetes/${name}.conf`);
const crts = (names: readonly string[]) => names.map((name) => `${PKI}/${name}.crt`);

function config(more = ''): string {
  return `apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: { advertiseAddress: 10.77.0.20 }
nodeRegistration: { name: cp-0, criSocket: "unix:///run/none.sock" }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: ${defaultKubernetesVersion}
encryptionAlgorithm: ECDSA-P256
${more}`;
}

/** A control plane that kubeadm has just made. */
interface Subject {
  run: (command: ReadCommand | WriteCommand) => Promise<{ exitCode: number | null; stdout: string }>;
  remove: (path: string) => unknown;
  renew: (name: string) => unknown;
  now: () => number;
}

let node: KubeadmNode;
beforeAll(async () => {
  node = await startKubeadmNode([join((await ensureBundleWithoutStore()).dir, 'files')], 'empty');
});
afterAll(() => node.stop());

async function real(): Promise<Subject> {
  const issuer = createIssuer({ clock: manualClock(new Date(Date.now() - 400 * DAY_S * 1000).toISOString()) });
  for (const name of ['ca', 'front-proxy-ca', 'etcd/ca']) {
    const ca = await issuer.createCa({ commonName: name, algorithm: 'ecdsa-p256', validitySeconds: 3650 * DAY_S });
    node.write(`${PKI}/${name}.crt`, ca.certificate);
    node.write(`${PKI}/${name}.key`, Secret.valueOf(ca.key));
  }
  node.write('/mnt/config', config());
  for (const phase of ['certs', 'kubeconfig'])
    node.must(['kubeadm', 'init', 'phase', phase, 'all', '--config=/mnt/config']);
  return {
    run: async (command) => node.run(command),
    remove: (path) => node.must(['rm', path]),
    renew: (name) => node.must(['kubeadm', 'certs', 'renew', name, '--config=/mnt/config']),
    now: Date.now,
  };
}

async function simulated(): Promise<Subject> {
  const sim = await founded(shapeOf('stacked-1+0', 'preinstalled'), 1);
  const { run, remove } = simulatedSubject(sim, 'cp-0');
  return {
    run,
    remove,
    renew: (name) => kubeadmRenews(sim, machineIn(sim, 'cp-0'), name),
    now: () => Date.parse(START),
  };
}

/** Returns the dates of each file's certificate, in whole days from now. */
async function datesOf({ run, now }: Subject, paths: readonly string[]): Promise<string[]> {
  const days = (date: string): number => Math.round((Date.parse(date) - now()) / 1000 / DAY_S) + 0;
  const found = parseTexts((await run(certificatesIn(paths))).stdout);
  return paths.map((path) => {
    const { notBefore, notAfter } = parseCertificate(found.get(path) ?? '');
    return `${days(notBefore)} to ${days(notAfter)}`;
  });
}

it.each([
  ['real', real],
  ['simulated', simulated],
])('the %s kubeadm dates only a new kubeconfig from the beginning of its CA', async (_name, make) => {
  const subject = await make();
  const expectDates = async (paths: readonly string[], dates: string) =>
    expect(await datesOf(subject, paths)).toEqual(paths.map(() => dates));
  const succeeds = async (command: WriteCommand) => {
    const { exitCode, stdout } = await subject.run(command);
    expect(exitCode, stdout).toBe(0);
  };
  await expectDates(crts([...LEAVES, ...ETCD_LEAVES]), '0 to 365');
  // keelson removes super-admin.conf after the bootstrap.
  await expectDates(
    confs.filter((path) => !path.includes('super')),
    '-400 to 365',
  );

  await subject.renew('scheduler.conf');
  await expectDates(['/etc/kubernetes/scheduler.conf'], '0 to 365');

  // keelson's own commands leave certificates that tell their time of issue.
  const short = 'certificateValidityPeriod: 240h\n';
  await succeeds(kubeadmCertificates(LEAVES, config(`${short}certificatesDir: ${ISSUED}\n`)));
  await expectDates(crts(LEAVES), '0 to 10');
  for (const path of confs) await subject.remove(path);
  await succeeds(kubeadmKubeconfigs(KUBECONFIGS, config(short)));
  await expectDates(confs, '0 to 10');
});
