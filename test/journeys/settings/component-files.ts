import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { ctl, expectEmptyPlan, sh, write } from '../commands.ts';
import type { Case } from '../journey.ts';
import { configureAudit } from './audit.ts';

const TOKEN = 'token-of-the-webhook';
const WEBHOOK = `apiVersion: v1\nkind: Config\nusers: [{ name: hook.example.com, user: { token: ${TOKEN} } }]\n`;

const admission = (level: string): string => `apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
  - name: ValidatingAdmissionWebhook
    configuration:
      apiVersion: apiserver.config.k8s.io/v1
      kind: WebhookAdmissionConfiguration
      kubeConfigFile: /etc/kubernetes/files/webhook.conf
  - name: PodSecurity
    configuration:
      apiVersion: pod-security.admission.config.k8s.io/v1
      kind: PodSecurityConfiguration
      defaults: { enforce: ${level} }
      exemptions: { namespaces: [kube-system, kube-flannel] }
`;

export function configureFiles({ spec }: ClusterYaml): void {
  spec.controlPlane = {
    files: { 'admission.yaml': './admission.yaml', 'webhook.conf': './webhook.conf' },
    apiServer: {
      extraArgs: [{ name: 'admission-control-config-file', value: '/etc/kubernetes/files/admission.yaml' }],
    },
  };
}

export function writeFiles(cluster: TestCluster): void {
  write(cluster, 'admission.yaml', admission('baseline'));
  write(cluster, 'webhook.conf', WEBHOOK);
}

export async function expectFilesInUse(cluster: TestCluster): Promise<void> {
  expect(await rootPod(cluster)).toContain('violates PodSecurity "baseline');
  // These are the two files above, the audit policy, the OIDC settings and the audit log.
  expect(await sh(cluster, 'stat -c %a /etc/keelson/files/*/* /var/log/kubernetes/audit/*')).toBe('600\n'.repeat(5));
}

/** The level `restricted` stays. Later cases have pods only in the exempt namespaces. */
export const fileCases: readonly Case[] = [
  {
    name: 'a broken admission or audit file changes nothing, and a changed one restarts the API server',
    run: async (cluster) => {
      await expectBrokenFilesRefused(cluster).finally(() => {
        writeFiles(cluster);
        cluster.editConfig(configureAudit);
      });
      await expectEmptyPlan(cluster);
      await expectChangedFileUsed(cluster);
    },
  },
];

export const resetCase: Case = {
  name: 'a reset removes the components’ files and keeps the audit log',
  last: true,
  run: async (cluster) => {
    const { cluster: name } = await cluster.document(0, ['validate']);
    await cluster.keelsonEnds(0, ['reset', '--confirm', name]);
    const log = '/var/log/kubernetes/audit/audit.log';
    expect(await sh(cluster, `ls -d /etc/keelson ${log}; true`)).toBe(`${log}\n`);
  },
};

function serverOf(cluster: TestCluster): Promise<string> {
  return sh(cluster, 'pidof kube-apiserver');
}

function rootPod(cluster: TestCluster): Promise<string> {
  const run = 'kubectl --kubeconfig=/etc/kubernetes/admin.conf run root --image=none --privileged --dry-run=server';
  return sh(cluster, `${run} 2>&1; true`);
}

async function expectBrokenFilesRefused(cluster: TestCluster): Promise<void> {
  const state = async (): Promise<readonly string[]> => [
    await serverOf(cluster),
    await sh(cluster, 'find /etc/keelson/files /etc/kubernetes/manifests -type f -exec sha256sum {} + | sort'),
    await ctl(cluster, '-n', 'kube-system', 'get', 'configmap', 'kubeadm-config', '-o', 'jsonpath={.data}'),
  ];
  const before = await state();
  const refusalOf = async (text: string): Promise<string> => {
    write(cluster, 'admission.yaml', text);
    const { exitCode, stdout, stderr } = await cluster.keelson(['apply', '--yes', '--verbose']);
    expect(exitCode, stdout + stderr).not.toBe(0);
    expect(stdout + stderr).toContain('kube.component-down');
    expect(stdout + stderr).not.toContain(TOKEN);
    expect(await state()).toEqual(before);
    return stdout + stderr;
  };
  expect(await refusalOf(admission('strictest'))).toContain('PodSecurity configuration error');
  // The API server quotes a file without a kind.
  expect(await refusalOf(`token: ${TOKEN}\n`)).toContain('is missing in the file');
  writeFiles(cluster);

  cluster.editConfig(({ spec }) => {
    spec.audit.policy = './audit.yaml';
  });
  write(cluster, 'audit.yaml', 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{ level: Everything }]\n');
  const { stderr } = await cluster.keelsonEnds(1, ['apply', '--yes']);
  expect(stderr).toContain('./audit.yaml:3: rules[0].level: is not possible here');
  expect(await state()).toEqual(before);
}

/** Also expects that the file’s old version is removed, and that the vault does not have the token in clear. */
async function expectChangedFileUsed(cluster: TestCluster): Promise<void> {
  const before = await serverOf(cluster);
  write(cluster, 'admission.yaml', admission('restricted'));
  expect((await cluster.keelsonEnds(0, ['plan', '--diff'])).stdout).not.toContain(TOKEN);
  await cluster.keelsonEnds(0, ['apply', '--yes']);
  expect(await rootPod(cluster)).toContain('violates PodSecurity "restricted');
  expect(await serverOf(cluster)).not.toBe(before);
  expect(await sh(cluster, 'ls /etc/keelson/files')).toMatch(/^apiServer-\w+\n$/);
  const kept = readdirSync(cluster.vault, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  expect(kept.filter((one) => readFileSync(join(one.parentPath, one.name), 'utf8').includes(TOKEN))).toEqual([]);
}
