import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { paths } from '../../../src/desired/paths.ts';
import { KeelsonError } from '../../../src/model/errors.ts';
import { undoAdoption } from '../../../src/operations/unmanaged/end-adoption.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { age, endedCertificates } from '../sim/ageing.ts';
import { releaseOnce } from '../sim/release.ts';
import { storeOf } from '../sim/tuned.ts';
import { shapeOf } from '../sim/world.ts';
import { adopted, adoptIn, applyIn, finishIn, newFile, planIn, subjectIn } from './adopting.ts';
import {
  editAsUsual,
  editKubelet,
  editManifest,
  machineIn,
  madeByHand,
  putByHand,
  reachOf,
  restarted,
  usualEdits,
  usualShapes,
} from './by-hand.ts';
import { type Edited, editObject, editSpec } from './owner.ts';

const byHand = (shape = 'stacked-1+1') => madeByHand(shapeOf(shape, 'preinstalled'));
const textOn = (sim: SimCluster, host: string, path: string) => machineIn(sim, host).files.get(path)?.content ?? '';
const manifestOn = (sim: SimCluster, host: string, pod: string) =>
  textOn(sim, host, `${paths.manifestDirectory}/${pod}.yaml`);

/** Returns every file and every etcd process. `own` adds keelson's directories. */
function stateOf(sim: SimCluster, own: boolean): unknown {
  return [...sim.machines.values()].map(({ id, files }) => [
    sim.etcd.process(id)?.pid,
    [...files].filter(([path]) => own || !path.includes('/keelson')),
  ]);
}

async function refusalOf(sim: SimCluster): Promise<string> {
  const file = newFile();
  const error: unknown = await adoptIn(sim, file).catch((thrown: unknown) => thrown);
  expect(readdirSync(dirname(file))).toEqual([]);
  return error instanceof KeelsonError ? `${error.code}: ${error.message}` : String(error);
}

describe.each(usualShapes)('keelson adopt, %s', (shape) => {
  it('changes no machine before --finish, restarts nothing, and keeps the edits through the first apply', async () => {
    const sim = await byHand(shape);
    await editAsUsual(sim);
    const [all, others, file] = [stateOf(sim, true), stateOf(sim, false), newFile()];
    const report = await adoptIn(sim, file);
    expect(report?.kept).toEqual(
      expect.arrayContaining([
        { what: 'flags of kube-apiserver', names: ['--encryption-provider-config'] },
        { what: 'SANs of kube-apiserver', names: [usualEdits.san] },
        { what: 'kubelet settings', host: 'worker-0', names: ['maxPods'] },
        { what: 'patches/all-control-planes/kube-scheduler+strategic.yaml', names: ['resources.requests.cpu'] },
      ]),
    );
    expect(await applyIn(sim, file)).toBe('adopt.unfinished: the adoption of lab is not finished');
    expect(await applyIn(sim, file, { intent: { kind: 'reboot', which: 'all', hosts: [] } })).toMatch(
      /^adopt.unfinished/,
    );
    expect(stateOf(sim, true)).toEqual(all);

    expect(await finishIn(sim, file)).toEqual({ is: 'done' });
    expect(stateOf(sim, false)).toEqual(others);
    expect(readdirSync(dirname(file))).not.toContain('cluster.yaml.adopting');

    const before = ['kube-apiserver', 'kube-scheduler'].map((pod) => manifestOn(sim, 'cp-0', pod));
    expect(await applyIn(sim, file)).toBe('done');
    expect(['kube-apiserver', 'kube-scheduler'].map((pod) => manifestOn(sim, 'cp-0', pod))).toEqual(before);
    expect(textOn(sim, 'worker-0', paths.nodeKubeletConfig)).toContain(`maxPods: ${usualEdits.maxPods}`);
    expect(await planIn(sim, file)).toMatchObject({ plan: { steps: [] } });
    expect(sim.violations).toEqual([]);
  });
});

describe('keelson adopt', () => {
  it('keeps the settings that KubeOne gives every cluster', async () => {
    const sim = await byHand();
    const flags = {
      'kube-apiserver': [
        'endpoint-reconciler-type=lease',
        `kubelet-certificate-authority=${paths.kubernetesCa}`,
        'profiling=false',
        'request-timeout=1m',
        'service-node-port-range=30000-32767',
        'tls-cipher-suites=TLS_AES_128_GCM_SHA256',
      ],
      'kube-controller-manager': [
        'flex-volume-plugin-dir=/var/lib/kubelet/volumeplugins',
        'profiling=false',
        'terminated-pod-gc-threshold=1000',
      ],
      'kube-scheduler': ['profiling=false'],
      etcd: [
        'experimental-compact-hash-check-enabled=true',
        'experimental-corrupt-check-time=240m',
        'cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
      ],
    } as const;
    const pods = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'etcd'] as const;
    for (const pod of pods)
      await editManifest(sim, 'cp-0', pod, (container) => {
        container.command.push(...flags[pod].map((flag) => `--${flag}`));
        if (pod === 'etcd') container.env = [{ name: 'ETCDCTL_ENDPOINTS', value: 'https://127.0.0.1:2379' }];
      });
    const kubelet = {
      serverTLSBootstrap: true,
      clusterDNS: ['169.254.20.10'],
      volumePluginDir: '/var/lib/kubelet/volumeplugins',
    };
    for (const host of ['cp-0', 'worker-0']) await editKubelet(sim, host, kubelet);
    const file = await adopted(sim);
    expect(await applyIn(sim, file)).toBe('done');
    for (const pod of pods)
      expect(flags[pod].filter((flag) => !manifestOn(sim, 'cp-0', pod).includes(flag))).toEqual([]);
    expect(manifestOn(sim, 'cp-0', 'etcd')).toContain('ETCDCTL_ENDPOINTS');
    expect(parse(textOn(sim, 'worker-0', paths.nodeKubeletConfig))).toMatchObject(kubelet);
    expect(await planIn(sim, file)).toMatchObject({ plan: { steps: [] } });
  });

  it('gives a host the flags and patches that only its manifests have', async () => {
    const sim = await byHand('stacked-3+1');
    await editManifest(sim, 'cp-1', 'kube-controller-manager', (container) => {
      container.command = [...container.command.filter((word: string) => !word.startsWith('--bind-address')), '--v=4'];
      container.env = [{ name: 'HTTPS_PROXY', value: 'http://user:password@proxy:3128' }];
    });
    const file = newFile();
    const report = await adoptIn(sim, file);
    expect(report?.kept).toContainEqual({
      what: 'patches/cp-1/kube-controller-manager+strategic.yaml',
      names: ['env[HTTPS_PROXY]'],
    });
    expect(readFileSync(file, 'utf8')).toMatch(
      /name: cp-1,.*controllerManager: \[\{name: v, value: "4"\}, \{name: bind-address, omit: true\}/,
    );
    expect(JSON.stringify(report)).not.toContain('password');
  });

  it('writes nothing when the user declines, and --undo leaves no file', async () => {
    const sim = await byHand();
    await editAsUsual(sim);
    const file = newFile();
    expect(await adoptIn(sim, file, { confirm: async () => false })).toBeNull();
    expect(readdirSync(dirname(file))).toEqual([]);
    await adoptIn(sim, file);
    await expect(adoptIn(sim, file)).rejects.toMatchObject({ code: 'adopt.unfinished' });
    expect(await undoAdoption({ file }, async () => true)).toHaveLength(4);
    expect(readdirSync(dirname(file))).toEqual([]);
  });

  it('keeps no file if a manifest changes while the user reads the question', async () => {
    const [sim, file] = [await byHand(), newFile()];
    const confirm = async () => {
      putByHand(sim, 'cp-0', paths.apiServerManifest, `${manifestOn(sim, 'cp-0', 'kube-apiserver')}# edited\n`);
      return true;
    };
    await expect(adoptIn(sim, file, { confirm })).rejects.toMatchObject({ code: 'adopt.changed' });
    expect(readdirSync(dirname(file))).toEqual([]);
  });

  it('gives new nodes the external cloud provider that all kubelets have', async () => {
    const [sim, file] = [await byHand(), newFile()];
    for (const name of ['cp-0', 'worker-0']) {
      putByHand(sim, name, paths.kubeletFlags, 'KUBELET_KUBEADM_ARGS="--cloud-provider=external"\n', '644');
      await editKubelet(sim, name, {});
    }
    const report = await adoptIn(sim, file);
    expect(readFileSync(file, 'utf8')).toContain('cloudProvider:\n    external: true');
    expect(report?.firstApply).toMatchObject({ disruptive: ['restart etcd on cp-0 with new arguments'] });
  });

  it('overwrites no file', async () => {
    const sim = await byHand();
    await editAsUsual(sim);
    const file = newFile();
    writeFileSync(join(dirname(file), 'patches'), 'mine');
    await expect(adoptIn(sim, file)).rejects.toThrow(/patches exists already/);
    expect(readdirSync(dirname(file))).toEqual(['patches']);
  });

  it('does not finish after a colleague has edited a machine, or with other machines', async () => {
    const sim = await byHand();
    const file = newFile();
    await adoptIn(sim, file);
    const text = readFileSync(file, 'utf8');
    writeFileSync(file, text.replace(/.*name: worker-0.*\n/, ''));
    expect(await finishIn(sim, file)).toMatchObject({
      error: { code: 'adopt.changed', message: /during the adoption: worker-0$/ },
    });
    writeFileSync(file, text);
    await editKubelet(sim, 'worker-0', { maxPods: 7 });
    expect(await finishIn(sim, file)).toMatchObject({
      error: { code: 'adopt.changed', details: { host: 'worker-0' } },
    });
    expect(textOn(sim, 'cp-0', paths.record)).toBe('');
  });

  it('leaves out a worker that is down', async () => {
    const sim = await byHand();
    machineIn(sim, 'worker-0').up = false;
    const report = await adoptIn(sim, newFile());
    expect(report).toMatchObject({ hosts: [{ name: 'cp-0' }], leftOut: [{ name: 'worker-0' }] });
  });

  it('takes a cluster whose certificates have expired, and the first apply brings it back', async () => {
    const sim = await byHand();
    await age(sim, 400);
    const file = await adopted(sim, ['cp-0', 'worker-0']);
    expect(await applyIn(sim, file)).toBe('done');
    expect(endedCertificates(sim)).toEqual([]);
    expect(await planIn(sim, file)).toMatchObject({ plan: { steps: [] } });
  });

  it.each([[[]], [['node-role.kubernetes.io/control-plane:NoSchedule']]])(
    'does not guess whether the control plane of an expired cluster runs workloads: taints %j',
    async (taints) => {
      const sim = await byHand();
      editObject(sim, 'Node', 'cp-0', ({ spec }) => delete spec.taints);
      const present = () =>
        (storeOf(sim).find({ apiVersion: 'v1', kind: 'Node', name: 'cp-0' }) as Edited).spec.taints ?? [];
      await age(sim, 400);
      const file = await adopted(sim, ['cp-0', 'worker-0']);
      const end = await applyIn(sim, file);
      expect([endedCertificates(sim), present()]).toEqual([[], []]);
      expect(end).toMatch(/^adopt\.hold: cp-0 takes ordinary pods/);
      editSpec(file, ({ hosts }) => Object.assign(hosts[0], { taints }));
      expect([await applyIn(sim, file), present().length]).toEqual(['done', taints.length]);
      expect(await planIn(sim, file)).toMatchObject({ plan: { steps: [] } });
    },
  );

  it('names the machine of an expired cluster whose data directory cannot be read', async () => {
    const sim = await byHand();
    await age(sim, 400);
    const file = await adopted(sim, ['cp-0', 'worker-0']);
    machineIn(sim, 'cp-0').fail('disk-space', 'no-fork');
    expect(await applyIn(sim, file)).toMatch(/^safety.unknown-fact: etcdData of cp-0 could not be read/);
  });

  it('changes etcd’s manifest only once an API server answers, because a new kubelet stops no pod before', async () => {
    const sim = await byHand();
    const file = await adopted(sim);
    const change = `change ${paths.manifest}`;
    expect(JSON.stringify(await planIn(sim, file))).toContain(change);
    machineIn(sim, 'cp-0').files.delete(paths.apiServerManifest);
    await sim.clock.advance(30_000);
    const plan = JSON.stringify(await planIn(sim, file));
    expect(plan).toContain('wait until an API server is ready');
    expect(plan).not.toContain(change);
    expect(await applyIn(sim, file)).toBe('done');
    expect(manifestOn(sim, 'cp-0', 'etcd')).toContain('--initial-cluster-state=existing');
  });

  it('finds all control planes of an expired cluster, although each manifest lists only its own member', async () => {
    const sim = await byHand('stacked-3+1');
    await age(sim, 400);
    const report = await adoptIn(sim, newFile());
    expect(report?.hosts.map(({ name }) => name)).toEqual(['cp-0', 'cp-1', 'cp-2']);
  });

  it('backs up the encryption keys, although their volume has another name on one control plane', async () => {
    const sim = await byHand('stacked-3+1');
    await editAsUsual(sim);
    await editManifest(sim, 'cp-1', 'kube-apiserver', ({ volumeMounts }, { spec }) => {
      for (const list of [volumeMounts, spec.volumes]) list.at(-1).name = 'keys';
    });
    const before = manifestOn(sim, 'cp-1', 'kube-apiserver');
    const file = await adopted(sim);
    expect(JSON.stringify(await planIn(sim, file))).toContain('include the keys that encrypt Secrets in backups');
    expect([await applyIn(sim, file), manifestOn(sim, 'cp-1', 'kube-apiserver')]).toEqual(['done', before]);
  });

  it('gives kubeadm-config the networks and the registry that somebody has changed only on the machines', async () => {
    const sim = await byHand();
    editObject(sim, 'ConfigMap', 'kubeadm-config', ({ data }) => {
      const networking = { serviceSubnet: '10.96.0.0/16', dnsDomain: 'old.local' };
      const stored = { ...parse(data.ClusterConfiguration), networking, imageRepository: 'k8s.gcr.io' };
      data.ClusterConfiguration = stringify(stored);
    });
    const before = manifestOn(sim, 'cp-0', 'kube-controller-manager');
    const file = await adopted(sim);
    const undo = editSpec(file, ({ network }) => Object.assign(network, { podSubnet: '10.245.0.0/16' }));
    expect(await applyIn(sim, file)).toMatch(/^change.network/);
    undo();
    expect([await applyIn(sim, file), manifestOn(sim, 'cp-0', 'kube-controller-manager')]).toEqual(['done', before]);
    editObject(sim, 'ConfigMap', 'kubeadm-config', ({ data }) =>
      expect(parse(data.ClusterConfiguration)).toMatchObject({
        networking: { podSubnet: '10.244.0.0/16', serviceSubnet: '10.96.0.0/12', dnsDomain: 'cluster.local' },
        imageRepository: 'registry.k8s.io',
      }),
    );
  });

  it('does not record the virtual IP as a control plane’s SSH address', async () => {
    const sim = await byHand('stacked-3+1');
    const [usual, virtual, { address }] = [reachOf(sim), '10.77.0.100', machineIn(sim, 'cp-0')];
    const logIn: typeof usual.logIn = async (machines, ...rest) => {
      const hosts = await usual.logIn(
        machines.map((one) => (one.address === virtual ? { ...one, address } : one)),
        ...rest,
      );
      return new Map([...hosts].map(([at, host]) => [at === address ? virtual : at, host]));
    };
    await expect(adoptIn(sim, newFile(), { reach: { ...usual, given: [virtual], logIn } })).rejects.toThrow(
      `keelson has reached cp-0 through the endpoint ${virtual}`,
    );
  });

  it('keeps the address of a node-local DNS cache for new nodes', async () => {
    const sim = await byHand();
    for (const host of ['cp-0', 'worker-0']) await editKubelet(sim, host, { clusterDNS: ['169.254.20.10'] });
    const file = await adopted(sim);
    editSpec(file, ({ hosts }) => hosts.push({ name: 'worker-1', address: '10.77.0.31', roles: ['worker'] }));
    expect(await applyIn(sim, file)).toBe('done');
    expect(textOn(sim, 'worker-1', paths.nodeKubeletConfig)).toContain('169.254.20.10');
  });

  it('a later release names a variable that kubeadm would drop, but not its value', async () => {
    const sim = await byHand();
    const file = await adopted(sim);
    await editManifest(sim, 'cp-0', 'kube-scheduler', (container) => {
      container.env = [{ name: 'HTTPS_PROXY', value: 'http://user:hunter2@proxy:3128' }];
    });
    const report = JSON.stringify(await releaseOnce(sim, await subjectIn(sim, file)));
    expect(report).toContain('name: HTTPS_PROXY');
    expect(report).not.toContain('hunter2');
  });

  it('refuses a cluster that keelson manages', async () => {
    const sim = await byHand();
    await adopted(sim);
    expect(await refusalOf(sim)).toBe('adopt.refused: keelson already manages cp-0, as a machine of the cluster lab');
  });

  it.each<[string, (sim: SimCluster) => unknown, string]>([
    [
      'a copy of a manifest',
      (sim) => putByHand(sim, 'cp-1', `${paths.manifest}.backup`, manifestOn(sim, 'cp-1', 'etcd')),
      'cp-1 has 2 manifests of etcd',
    ],
    [
      'a control plane that is down',
      (sim) => Object.assign(machineIn(sim, 'cp-2'), { up: false }),
      'cp-2 was not seen',
    ],
    [
      'cloned machines',
      async (sim) => {
        Object.assign(machineIn(sim, 'worker-0'), { machineId: machineIn(sim, 'cp-2').machineId });
        await restarted(sim);
      },
      'cp-2 and worker-0 have the same /etc/machine-id',
    ],
    [
      'an external CA',
      (sim) => [...sim.machines.values()].map(({ files }) => files.delete('/etc/kubernetes/pki/ca.key')),
      'no machine has /etc/kubernetes/pki/ca.key',
    ],
    [
      'different encryption keys',
      async (sim) => {
        await editAsUsual(sim);
        putByHand(sim, 'cp-2', usualEdits.encryptionFile, `${textOn(sim, 'cp-2', usualEdits.encryptionFile)}# other\n`);
      },
      'cp-2 and cp-0 have different encryption configurations',
    ],
    [
      'a flag that keelson depends on',
      (sim) =>
        editManifest(sim, 'cp-0', 'kube-scheduler', ({ command }) =>
          command.push('--leader-elect-resource-name=other'),
        ),
      'kube-scheduler on cp-0 has its own --leader-elect-resource-name',
    ],
    [
      'an image of its own for one component',
      (sim) =>
        editManifest(sim, 'cp-1', 'kube-scheduler', (container) =>
          Object.assign(container, { image: 'example.com/scheduler:v1.36.3' }),
        ),
      'kube-scheduler on cp-1 runs example.com/scheduler:v1.36.3',
    ],
    ...['ca.crt', 'etcd/ca.crt', 'sa.pub'].map((name): [string, (sim: SimCluster) => unknown, string] => {
      const path = `${paths.pkiDirectory}/${name}`;
      const addKey = async (sim: SimCluster) => {
        const ca = { commonName: 'other', algorithm: 'ecdsa-p256', validitySeconds: 86_400 } as const;
        const other = name.endsWith('.pub')
          ? (await sim.clock.drive(sim.issuer.createKeyPair(ca.algorithm))).public
          : (await sim.clock.drive(sim.issuer.createCa(ca))).certificate;
        putByHand(sim, 'cp-1', path, textOn(sim, 'cp-1', path) + other);
      };
      return [`a second key in ${name}`, addKey, `${path} on cp-1 has 2 certificates or keys`];
    }),
    [
      'encryption keys that only a patch could mount',
      async (sim) => {
        await editAsUsual(sim);
        await editManifest(sim, 'cp-0', 'kube-apiserver', ({ volumeMounts }) => {
          volumeMounts.at(-1).mountPropagation = 'HostToContainer';
        });
      },
      'keelson could not back up /etc/kubernetes/enc/enc.yaml on cp-0',
    ],
    [
      'etcd’s data in another directory than its flag names',
      (sim) =>
        editManifest(sim, 'cp-1', 'etcd', (_container, { spec }) => {
          spec.volumes.find(({ name }: { name: string }) => name === 'etcd-data').hostPath.path = '/var/lib/restored';
        }),
      'etcd on cp-1 has its data in /var/lib/restored, but its --data-dir is /var/lib/etcd',
    ],
    [
      'a certificate embedded in kubelet.conf',
      (sim) => {
        const [path, pem] = [
          '/etc/kubernetes/kubelet.conf',
          textOn(sim, 'cp-1', `${paths.pkiDirectory}/apiserver.crt`),
        ];
        putByHand(sim, 'cp-1', path, `${textOn(sim, 'cp-1', path)}    client-certificate-data: ${btoa(pem)}\n`);
      },
      'kubelet.conf on cp-1 embeds a certificate',
    ],
  ])('refuses %s, and writes nothing', async (_name, change, message) => {
    const sim = await byHand('stacked-3+1');
    await change(sim);
    expect(await refusalOf(sim)).toContain(`adopt.refused: ${message}`);
  });
});
