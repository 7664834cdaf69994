import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { createNodes, kubectl } from './nodes.ts';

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

describe('a control plane with an audit log and an admission configuration', () => {
  let cluster: TestCluster;
  const write = (name: string, text: string): void => writeFileSync(join(cluster.folder, name), text);
  const machine = () => cluster.machine('cp-0');
  const sh = async (line: string): Promise<string> => (await machine().exec(['sh', '-c', line])).stdout;
  const ask = (line: string): Promise<string> => kubectl(machine(), ...line.split(' '));
  const events = async (line: string): Promise<ClusterYaml[]> =>
    (await cluster.document(0, ['audit', ...line.split(' ')])).events;
  const server = (): Promise<string> => sh('pidof kube-apiserver');
  const state = async (): Promise<readonly string[]> => [
    await server(),
    await sh('find /etc/keelson/files /etc/kubernetes/manifests -type f -exec sha256sum {} + | sort'),
    await ask('-n kube-system get configmap kubeadm-config -o jsonpath={.data}'),
  ];
  const rootPod = (): Promise<string> =>
    sh(
      'kubectl --kubeconfig=/etc/kubernetes/admin.conf run root --image=none --privileged --dry-run=server 2>&1; true',
    );

  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-audit',
      machines: [{ name: 'cp-0' }],
      config: ({ spec }) => {
        spec.audit = { space: '100Mi' };
        spec.controlPlane = {
          files: { 'admission.yaml': './admission.yaml', 'webhook.conf': './webhook.conf' },
          apiServer: {
            extraArgs: [{ name: 'admission-control-config-file', value: '/etc/kubernetes/files/admission.yaml' }],
          },
        };
      },
    });
    write('admission.yaml', admission('baseline'));
    write('webhook.conf', WEBHOOK);
    await cluster.install();
  }, 400_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('has both from its first start, and nothing is left to do', async () => {
    expect(await rootPod()).toContain('violates PodSecurity "baseline');
    expect(await sh('stat -c %a /etc/keelson/files/*/* /var/log/kubernetes/audit/*')).toBe('600\n'.repeat(4));
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });

  it('keelson audit finds a deletion, and the log has neither a Secret’s content nor routine', async () => {
    await ask('create namespace shop');
    await ask('-n shop create secret generic till --from-literal=pin=never-in-the-log');
    await ask('-n shop get secret till');
    await ask('-n shop delete secret till --wait=false');
    const { stdout } = await cluster.keelsonEnds(0, 'audit --namespace shop --verb delete --since 2h'.split(' '));
    expect(stdout).toMatch(/^TIME .*\n\S+ \S+ +kubernetes-admin +delete +shop +secrets till +200 +cp-0\n$/);
    const onSecrets = await events('--resource secrets -n shop --user kubernetes-admin');
    expect(onSecrets.map(({ verb }) => verb)).toEqual(['create', 'get', 'delete']);
    expect(await sh('grep -c -e never-in-the-log -e bmV2ZXItaW4 /var/log/kubernetes/audit/audit.log; true')).toBe(
      '0\n',
    );
    for (const routine of ['--verb watch', '--resource leases --verb update', '--resource pods/status'])
      expect(await events(routine), routine).toEqual([]);
  });

  it('keelson audit names the operator and the run of a grant', async () => {
    cluster.editConfig(({ spec }) => {
      spec.access = { viewers: ['auditor'] };
    });
    const { stdout } = await cluster.keelsonEnds(0, ['apply', '--yes', '-o', 'json'], { env: { SUDO_USER: 'Jörg' } });
    const grants = await events('--resource clusterrolebindings --user keelson');
    const { operator, run } = grants.findLast(({ name }) => name === 'keelson:viewers');
    expect(operator).toBe(`Jörg@${hostname()}`);
    expect(stdout).toContain(`"${run}"`);
  });

  it('a space that the disk cannot spare is refused', async () => {
    const give = (space: string) => cluster.editConfig(({ spec }) => Object.assign(spec.audit, { space }));
    give('1Ti');
    onTestFinished(() => give('100Mi'));
    const { stdout, stderr } = await cluster.keelsonEnds(3, ['plan']);
    expect(stdout + stderr).toContain('the audit log may grow to 1024 GiB');
  });

  it('the log is rotated, and keelson audit reads the rotated files', async () => {
    // Roles are logged with their content, so each of these refused requests adds about 1 MB to the log.
    const resourceNames = Array.from({ length: 10_000 }, (_, n) => `${n}`.padEnd(100, 'x'));
    const role = { metadata: { name: 'large' }, rules: [{ verbs: [], resourceNames }] };
    await machine().writeFile('/root/role.json', JSON.stringify(role));
    const path = '/apis/rbac.authorization.k8s.io/v1/clusterroles';
    await sh(
      `for n in $(seq 12); do kubectl --kubeconfig=/etc/kubernetes/admin.conf create --raw ${path} -f /root/role.json; done; true`,
    );
    expect(await sh('ls /var/log/kubernetes/audit')).toMatch(/^audit-.*\.log$/m);
    expect(await events('-n shop --verb delete')).toMatchObject([{ name: 'till' }]);
    const roles = await events('--resource clusterroles --user kubernetes-admin --verb create');
    expect(roles.filter(({ name }) => name === 'large')).toHaveLength(12);
  });

  it('a broken admission or audit file changes nothing', { timeout: 300_000 }, async () => {
    const before = await state();
    const refusal = async (): Promise<string> => {
      const { exitCode, stdout, stderr } = await cluster.keelson(['apply', '--yes', '--verbose']);
      expect(exitCode, stdout + stderr).not.toBe(0);
      expect(stdout + stderr).toContain('kube.component-down');
      expect(stdout + stderr).not.toContain(TOKEN);
      expect(await state()).toEqual(before);
      return stdout + stderr;
    };
    write('admission.yaml', admission('strictest'));
    expect(await refusal()).toContain('PodSecurity configuration error');
    // The API server quotes a file without a kind.
    write('admission.yaml', `token: ${TOKEN}\n`);
    expect(await refusal()).toContain('is missing in the file');
    write('admission.yaml', admission('baseline'));

    cluster.editConfig(({ spec }) => {
      spec.audit.policy = './audit.yaml';
    });
    write('audit.yaml', 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{ level: Everything }]\n');
    const { stderr } = await cluster.keelsonEnds(1, ['apply', '--yes']);
    expect(stderr).toContain('./audit.yaml:3: rules[0].level: is not possible here');
    expect(await state()).toEqual(before);
    cluster.editConfig(({ spec }) => {
      spec.audit = { space: '100Mi' };
    });
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });

  it('a changed file restarts the API server, and its old version goes', { timeout: 300_000 }, async () => {
    const before = await server();
    write('admission.yaml', admission('restricted'));
    expect((await cluster.keelsonEnds(0, ['plan', '--diff'])).stdout).not.toContain(TOKEN);
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    expect(await rootPod()).toContain('violates PodSecurity "restricted');
    expect(await server()).not.toBe(before);
    expect(await sh('ls /etc/keelson/files')).toMatch(/^apiServer-\w+\n$/);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    const kept = readdirSync(cluster.vault, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
    expect(kept.filter((one) => readFileSync(join(one.parentPath, one.name), 'utf8').includes(TOKEN))).toEqual([]);
  });

  it('a reset removes the files and keeps the log', { timeout: 200_000 }, async () => {
    const { cluster: name } = await cluster.document(0, ['validate']);
    await cluster.keelsonEnds(0, ['reset', '--confirm', name]);
    expect(await sh('ls -d /etc/keelson /var/log/kubernetes/audit/audit.log; true')).toBe(
      '/var/log/kubernetes/audit/audit.log\n',
    );
  });
});
