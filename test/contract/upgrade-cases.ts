import { inspectFiles, readTexts } from '../../src/ports/commands/files/files.ts';
import { installFetched } from '../../src/ports/commands/upgrade/next-packages.ts';
import {
  etcdV2Requests,
  exchangeControlPlane,
  exchangeKubelet,
  kubeadmImages,
  kubeadmUpgrade,
  removeUpgrade,
  tryArguments,
  tryKubelet,
  tryServer,
  withProgramsOf,
} from '../../src/ports/commands/upgrade/other-version.ts';
import { attributes } from './file-attributes.ts';
import type { ContractCase } from './handler-cases.ts';
import type { ContractSubject } from './handler-subject.ts';

const D = '/var/tmp/contract-upgrade';
const FLAGS = '/var/lib/kubelet/kubeadm-flags.env';
const OWN_FLAGS = '/etc/default/kubelet';
/** A flag that kubeadm wrote until v1.34, and with which no later kubelet starts. */
const GONE = 'pod-infra-container-image';

async function writeFlags(s: ContractSubject): Promise<void> {
  await s.write(FLAGS, `KUBELET_KUBEADM_ARGS="--node-ip=10.0.0.1 --${GONE}=registry.k8s.io/pause:3.10"\n`);
}

/** The contract cases of commands that bring a machine to another version, played on a machine that is no node. */
export const upgradeCases = {
  'try-arguments': {
    play: async (s) => {
      const image = 'registry.k8s.io/kube-apiserver:v1.0.0';
      return (await s.run(tryArguments('/run/containerd/containerd.sock', image, ['kube-apiserver']))).exitCode !== 0;
    },
  },
  // This machine lacks the image, so nothing can be tried. try-server.e2e.test.ts tries a real API server.
  'try-server': {
    play: async (s) => {
      const image = 'registry.k8s.io/kube-apiserver:v1.0.0';
      return (await s.run(tryServer('/run/containerd/containerd.sock', image, [], ['kube-apiserver']))).exitCode;
    },
  },
  'etcd-v2-requests': {
    play: async (s) => {
      const snapshot = (version: string) => `{"Path":"/0/version","CreatedIndex":3,"Value":"${version}"}\n`;
      await s.remove(D);
      const seen = [(await s.run(etcdV2Requests(D))).stdout];
      for (const [path, text] of [
        ['wal/0-0.wal', 'only v3 requests\n'],
        ['wal/1-9.wal', 'PUT/0/members/8e9e05c52164694d/attributes\n'],
        ['snap/2-5.snap', snapshot('3.5.0')],
        ['snap/3-9.snap', snapshot('3.6.0')],
      ] as const) {
        await s.write(`${D}/member/${path}`, text);
        seen.push((await s.run(etcdV2Requests(D))).stdout);
      }
      await s.remove(D);
      return seen;
    },
  },
  'try-kubelet': {
    play: async (s) => {
      const seen: unknown[] = [];
      const look = async (folder: string, gone: readonly string[]): Promise<void> => {
        const { exitCode, stdout, stderr } = await s.run(tryKubelet(folder, gone));
        seen.push([exitCode, stdout.trim(), /unknown flag: \S*[a-z]/.exec(stderr)?.[0]]);
      };
      await s.remove(FLAGS);
      await look(s.programs, []);
      await writeFlags(s);
      await look(s.programs, []);
      await look(s.programs, [GONE]);
      await look(`${D}/none`, []);
      await s.remove(FLAGS);
      // keelson leaves the flags that a person adds.
      await s.write(OWN_FLAGS, `KUBELET_EXTRA_ARGS="--v=2 --${GONE}=own"\n`);
      await look(s.programs, [GONE]);
      await s.remove(OWN_FLAGS);
      for (const fields of [
        'maxPods: 250',
        'featureGates:\n  MemoryManager: true',
        'featureGates:\n  UserNamespacesSupport: false',
        'imageGCHighThresholdPercent: 180',
      ]) {
        const config = `apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nfailCgroupV1: false\n${fields}\n`;
        const { exitCode, stderr } = await s.run(tryKubelet(s.programs, [], config));
        seen.push([
          exitCode === 0,
          /unrecognized feature gate: \w+|locked to true|180 must be between/.exec(stderr)?.[0],
        ]);
      }
      return seen;
    },
  },
  'exchange-kubelet': {
    play: async (s) => {
      await s.remove(D);
      await s.write(`${D}/new/kubelet`, 'new\n');
      await s.write(`${D}/bin/kubelet`, 'old\n');
      await writeFlags(s);
      const programs = [{ name: 'kubelet', path: `${D}/bin/kubelet` }];
      const without = (await s.run(exchangeKubelet(`${D}/none`, programs, [GONE]))).exitCode;
      const code = (await s.run(exchangeKubelet(`${D}/new`, programs, [GONE]))).exitCode;
      const paths = [`${D}/new/kubelet`, `${D}/bin/kubelet`, `${D}/bin/.keelson-kubelet`, FLAGS];
      const seen = attributes((await s.run(inspectFiles(paths))).stdout);
      const flags = (await s.run(readTexts([FLAGS]))).stdout;
      await s.systemctl('stop', 'kubelet.service');
      for (const path of [D, FLAGS]) await s.remove(path);
      return [without, code, seen, flags];
    },
  },
  // src/ports/commands/upgrade/other-version.long.test.ts runs the whole script: here no API server would become ready.
  'exchange-control-plane': {
    play: async (s) => {
      await s.remove(D);
      await s.remove('/etc/kubernetes/manifests/kube-apiserver.yaml');
      const exchange = exchangeControlPlane({
        folder: D,
        programs: [{ name: 'kubelet', path: `${D}/bin/kubelet` }],
        server: '127.0.0.1:1',
        serverEndsMs: 5_000,
        goneFlags: [],
      });
      const codes = [(await s.run(exchange)).exitCode];
      await s.write(`${D}/kubelet`, 'new\n');
      codes.push((await s.run(exchange)).exitCode);
      await s.remove(D);
      return codes;
    },
  },
  'remove-upgrade': {
    play: async (s) => {
      await s.remove(D);
      const files = [`${D}/v1.35.4/kubelet`, `${D}/v1.36.3/packages/a.deb`, `${D}/prepared`, `${D}/settled`];
      for (const path of files) await s.write(path, 'text\n');
      const codes = [(await s.run(removeUpgrade(D))).exitCode, (await s.run(removeUpgrade(D))).exitCode];
      const seen = attributes((await s.run(inspectFiles(files))).stdout);
      await s.remove(D);
      return [codes, seen];
    },
  },
  'fetch-packages': { heldBy: 'test/e2e/upgrade-packages.release.e2e.test.ts' },
  'pull-images': { heldBy: 'test/e2e/upgrade-packages.release.e2e.test.ts' },
  'install-fetched': { play: async (s) => (await s.run(installFetched('apt', `${D}/none`, []))).exitCode },
  'kubeadm-images': {
    play: async (s) => {
      const config = JSON.stringify({
        apiVersion: 'kubeadm.k8s.io/v1beta4',
        kind: 'ClusterConfiguration',
        kubernetesVersion: 'v1.37.3',
        proxy: { disabled: true },
      });
      return (await s.run(withProgramsOf(s.programs, kubeadmImages(config)))).stdout.replace(/:.*/g, '');
    },
  },
  'kubeadm-upgrade': {
    play: async (s) => {
      await s.remove('/etc/kubernetes/kubelet.conf');
      const codes = [];
      for (const folder of [`${D}/none`, s.programs])
        codes.push((await s.run(kubeadmUpgrade('node', folder, 'v1.36.3', []))).exitCode);
      return codes;
    },
  },
} satisfies Record<string, ContractCase>;
