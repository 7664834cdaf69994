import { parseAllDocuments } from 'yaml';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import { staticPodComponents } from '../../src/desired/components.ts';
import { componentsOf } from '../../src/facts/components.ts';
import { INSTALLED } from '../../src/facts/kube-installed.ts';
import { nodeIn } from '../../src/facts/node.ts';
import { minorOf } from '../../src/model/version.ts';
import { componentManifests } from '../../src/ports/commands/kubeadm/components.ts';
import {
  applySysctls,
  kubeadm,
  kubeadmCertificates,
  kubeadmKubeconfigs,
  kubeadmObjects,
  nodeState,
  useKubeletCertificate,
} from '../../src/ports/commands/kubeadm/kubeadm.ts';
import { withProgramsOf } from '../../src/ports/commands/upgrade/other-version.ts';
import { kubeadmInitConfig, kubeadmJoinConfig } from '../../src/render/kubeadm-cluster.ts';
import { manifestCommand, manifestImage } from '../../src/render/manifest.ts';
import { withPatches } from '../../src/render/patches.ts';
import type { ContractCase } from './handler-cases.ts';
import type { ContractSubject } from './handler-subject.ts';

const KUBERNETES = '/etc/kubernetes';
const API_SERVER = `${KUBERNETES}/manifests/kube-apiserver.yaml`;
/** The paths that a node has and a bare machine lacks. */
const LEFT = [
  `${KUBERNETES}/admin.conf`,
  `${KUBERNETES}/super-admin.conf`,
  `${KUBERNETES}/kubelet.conf`,
  `${KUBERNETES}/bootstrap-kubelet.conf`,
  `${KUBERNETES}/pki/ca.crt`,
  `${KUBERNETES}/manifests/etcd.yaml`,
  API_SERVER,
  '/var/lib/kubelet/config.yaml',
  '/var/lib/etcd/left',
];
const SYSCTLS = ['net.ipv4.ip_forward', 'no.such.setting'];

async function bare(s: ContractSubject): Promise<void> {
  // The kubelet would listen on a port that kubeadm checks, and make pods of the manifests in its directory.
  await s.systemctl('stop', 'kubelet.service');
  for (const path of LEFT) await s.remove(path);
}

async function state(s: ContractSubject): Promise<unknown> {
  const fact = nodeIn(await s.run(nodeState(SYSCTLS)));
  // The values are left out: whether the kernel forwards is the machine's own affair, until it is set.
  return { ...fact, sysctls: [...fact.sysctls.keys()], addresses: fact.addresses?.has(s.address) };
}

/** Returns those failed checks of kubeadm that look at what an earlier run left. The others look at the machine. */
async function failedChecks(s: ContractSubject, verb: 'init' | 'join', config: string): Promise<unknown> {
  const { exitCode, stdout } = await s.run(kubeadm(verb, config));
  const names = [...stdout.matchAll(/\[ERROR ([^\]\s]+)\]/g)].map(([, name = '']) => name);
  return [exitCode, names.filter((name) => /^(?:FileAvailable|DirAvailable|Port)-/.test(name)).sort()];
}

const node = (ignorePreflightErrors: readonly string[]) => ({
  nodeName: 'etcd-0',
  criSocket: 'unix:///run/containerd/containerd.sock',
  labels: {},
  kubeletExtraArgs: [],
  ignorePreflightErrors,
});

const initConfig = (
  address: string,
  ignored: readonly string[],
  kubernetesVersion = defaultKubernetesVersion,
): string =>
  kubeadmInitConfig({
    node: node(ignored),
    advertiseAddress: address,
    bindPort: 6443,
    cluster: {
      kubernetesVersion,
      controlPlaneEndpoint: `${address}:6443`,
      encryptionAlgorithm: 'ECDSA-P256',
      certificateValiditySeconds: 31_536_000,
      caCertificateValiditySeconds: 315_360_000,
      featureGates: {},
      networking: { podSubnet: '10.244.0.0/16', serviceSubnet: '10.96.0.0/12', dnsDomain: 'cluster.local' },
      apiServer: { extraArgs: [], extraVolumes: [], certSANs: [] },
      controllerManager: { extraArgs: [], extraVolumes: [] },
      scheduler: { extraArgs: [], extraVolumes: [] },
      etcd: { is: 'local', dataDir: '/var/lib/etcd', image: {}, extraArgs: [], serverCertSANs: [], peerCertSANs: [] },
    },
    cgroupDriver: 'systemd',
    kubelet: {},
    kubeProxy: {},
  });

const joinConfig = (address: string, ignored: readonly string[]): string =>
  kubeadmJoinConfig({
    node: node(ignored),
    endpoint: `${address}:6443`,
    token: 'abcdef.0123456789abcdef',
    caCertHashes: [`sha256:${'ab'.repeat(32)}`],
  });

/** The contract cases of commands for nodes, played on a machine that is no node. */
export const nodeCases = {
  'node-state': {
    play: async (s) => {
      await bare(s);
      const before = await state(s);
      const authority = Buffer.from('an authority\n').toString('base64');
      await s.write(`${KUBERNETES}/admin.conf`, 'apiVersion: v1\n', '600');
      await s.write(`${KUBERNETES}/super-admin.conf`, 'apiVersion: v1\n', '600');
      await s.write(
        `${KUBERNETES}/kubelet.conf`,
        `clusters:\n- cluster:\n    certificate-authority-data: ${authority}\nusers: []\n`,
      );
      await s.write(API_SERVER, '# reads super-admin.conf\n', '600');
      await s.write(`${KUBERNETES}/manifests/etcd.yaml`, '# no pod\n', '600');
      await s.write(`${KUBERNETES}/manifests/.kubelet-keep`, '');
      await s.write('/var/lib/kubelet/config.yaml', 'kind: KubeletConfiguration\n');
      const after = await state(s);
      await bare(s);
      return [before, after, await state(s)];
    },
  },
  'component-manifests': {
    play: async (s) => {
      const config = initConfig(s.address, []);
      const made = await s.run(componentManifests(config));
      const found = componentsOf(made, config, []);
      const shown =
        found.is === 'made'
          ? staticPodComponents.map((name) => {
              const command = manifestCommand(found.texts[name]);
              return [command[0], command.filter((argument) => /^--(?:etcd-servers|leader-elect)=/.test(argument))];
            })
          : found.is;
      const again = await s.run(componentManifests(config, made.stderr.trim()));
      const refused = await s.run(componentManifests('kind: Nonsense\n'));
      const versions = [];
      for (const version of [-2, -1, 1].map((ahead) => `v1.${minorOf(defaultKubernetesVersion) + ahead}.0`)) {
        const other = initConfig(s.address, [], version);
        const answer = await s.run(withProgramsOf(s.programs, componentManifests(other)));
        const made = componentsOf(answer, other, []);
        versions.push([version, answer.exitCode, made.is === 'made' && manifestImage(made.texts['kube-apiserver'])]);
      }
      return [shown, again.exitCode, again.stdout, refused.exitCode !== 0, versions];
    },
  },
  'kubeadm-kubeconfigs': {
    play: async (s) => {
      await bare(s);
      return (await s.run(kubeadmKubeconfigs(['scheduler'], 'kind: Nonsense\n'))).exitCode !== 0;
    },
  },
  'kubeadm-objects': {
    play: async (s) => {
      const printed = [];
      for (const addon of ['coredns', 'kube-proxy'] as const) {
        const { stdout } = await s.run(kubeadmObjects(addon, initConfig(s.address, [])));
        const objects = parseAllDocuments(stdout).map((one) => one.toJS());
        printed.push(
          INSTALLED[addon].filter(({ kind, name }) =>
            objects.some((one) => one?.kind === kind && one.metadata.name === name),
          ),
        );
      }
      const config = initConfig(s.address, []).replace(
        /^kind: InitConfiguration$/m,
        '$&\npatches:\n  directory: /none',
      );
      const patch = { name: 'corednsdeployment.yaml', content: 'spec:\n  minReadySeconds: 7\n' };
      const { stdout } = await s.run(kubeadmObjects('coredns', withPatches(config, [patch])));
      const patched = parseAllDocuments(stdout).map((one) => [one.errors.length, one.toJS()?.spec?.minReadySeconds]);
      return { printed, patched: patched.filter(([errors, seconds]) => errors > 0 || seconds !== undefined) };
    },
  },
  'kubeadm-certificates': {
    play: async (s) => {
      await bare(s);
      return (await s.run(kubeadmCertificates(['apiserver'], 'kind: Nonsense\n'))).exitCode !== 0;
    },
  },
  'use-kubelet-certificate': {
    play: async (s) => {
      const path = '/var/lib/kubelet/pki/kubelet-client-2026-01-01-00-00-00.pem';
      const block = (kind: string, text: string): string => `-----BEGIN ${kind}-----\n${text}-----END ${kind}-----\n`;
      const seen = [(await s.run(useKubeletCertificate('/var/lib/no-such-folder/own.pem'))).exitCode !== 0];
      for (const text of [
        block('CERTIFICATE', 'MIIB\nAAA=\n') + block('EC PRIVATE KEY', 'a key\n'),
        `-----BEGIN CERTIFICATE-----\nMIIB\n${block('EC PRIVATE KEY', 'AAA=\n')}`,
      ]) {
        await s.write(path, text, '600');
        const { exitCode } = await s.run(useKubeletCertificate(path));
        const { kubeletCertificate, kubeconfigCertificates } = nodeIn(await s.run(nodeState([])));
        seen.push(exitCode === 0 && kubeletCertificate, kubeconfigCertificates.get('kubelet') === undefined);
      }
      for (const left of [path, '/var/lib/kubelet/pki/kubelet-client-current.pem']) await s.remove(left);
      return seen;
    },
  },
  'apply-sysctls': {
    play: async (s) => {
      const pairs = [
        ['net.ipv4.ip_forward', '1'],
        ['no.such.setting', '1'],
      ] as const;
      const { exitCode } = await s.run(applySysctls(['no_such_module'], pairs));
      return [exitCode, (await s.run(nodeState(SYSCTLS))).stdout.split('\n').filter((l) => l.startsWith('sysctl='))];
    },
  },
  kubeadm: {
    play: async (s) => {
      await bare(s);
      const refused = (await s.run(kubeadm('join', 'kind: Nonsense\n'))).exitCode !== 0;
      await s.write(API_SERVER, '# no pod\n', '600');
      const seen = [await failedChecks(s, 'init', initConfig(s.address, []))];
      for (const path of LEFT) await s.write(path, '# left behind\n', '600');
      seen.push(await failedChecks(s, 'init', initConfig(s.address, [])));
      // kubeadm ignores checks by name, in upper or lower case. One failed check remains, so that kubeadm never begins.
      const ignored = ['fileavailable--etc-kubernetes-manifests-KUBE-APISERVER.yaml', 'DirAvailable--var-lib-etcd'];
      seen.push(await failedChecks(s, 'init', initConfig(s.address, ignored)));
      seen.push(await failedChecks(s, 'join', joinConfig(s.address, [])));
      seen.push(
        await failedChecks(s, 'join', joinConfig(s.address, ['FileAvailable--etc-kubernetes-bootstrap-kubelet.conf'])),
      );
      await bare(s);
      return [refused, seen];
    },
  },
} satisfies Record<string, ContractCase>;
