import { expect, it } from 'vitest';
import { apply } from '../../../src/operations/apply.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { installByHand } from '../../../src/testing/sim/machine-software.ts';
import { control } from '../../../src/testing/sim/systemd.ts';
import { targetIn } from '../sim/target.ts';
import { issuer, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

// Each file, service and object that `apply` has left is taken away in turn. `status` must be unhealthy and name it first, unless this table says why not.
const HARMLESS: readonly (readonly [loss: RegExp, why: string])[] = [
  [/host\.json$|kubeadmcfg\.yaml$/, 'Only keelson reads it, and apply writes it again.'],
  [/upkeep\/next\//, 'A renewal uses it up, too. status warns long before the present certificate expires.'],
  [/bin\/kubectl$/, 'No part of the cluster calls it.'],
  [
    /backup\/(?:vault\.age|keys\.json|files\.json)$/,
    'Backups go on without it, and restore with the operator’s files.',
  ],
  [
    /keelson\/vault(?:-serial)?$/,
    'The other machines and the directories have the vault, and the next run stores it again.',
  ],
  [/keelson-backup\.service stopped$/, 'The timer starts it again.'],
  [/_manager_state$|meta\.db$|pki\/kubelet\.(?:key|crt)$/, 'Its program makes a new one when it starts.'],
  [/instance-config\.yaml$/, 'Only kubeadm reads it, and apply writes it again.'],
  [
    /^Namespace (?:default|kube-system|kube-public|kube-node-lease)$/,
    'The API server refuses to delete it, or makes it again.',
  ],
  [/kube-root-ca\.crt$|extension-apiserver-authentication$/, 'A controller makes it again.'],
  [
    /bootstrap-token|kubeadm:(?:bootstrap-signer|get-nodes|kubelet-bootstrap|node-autoapprove-bootstrap)/,
    'Only a join needs it, and apply puts it back for one.',
  ],
  [
    /kubeadm:apiserver-kubelet-client$/,
    'Older certificates work without it. status warns, and tests the way to each kubelet.',
  ],
  [
    /^Namespace (?:shop|payments)$|[ /]keelson(?::\w+|-coredns)?$/,
    'It is a permission or a limit of cluster.yaml. Nothing stops working, and status shows the drift.',
  ],
];

/** Says how `status` names what is lost, if not by the last part of its name. */
const CALLED: readonly (readonly [loss: RegExp, words: string])[] = [
  [/\.key$/, 'key'],
  [/^Deployment kube-system\/coredns$/, 'CoreDNS'],
];

const CHANGED = [
  'backups to a file server',
  'renewal and maintenance by the machines',
  'monitoring and add-ons',
] as const;
const SHAPES: Record<string, Shape> = {
  'a stacked cluster': { ...shapeOf('stacked-1+1@services', 'bundle'), changed: ['people and namespaces', ...CHANGED] },
  'an etcd': { ...shapeOf('1', 'bundle'), changed: CHANGED },
};

/** Adds the programs that a real bundle has beyond those of the simulation's. */
function withRealBundle(subject: Subject): Subject {
  if (subject.software.source !== 'bundle' || subject.config.spec.controlPlane === undefined) return subject;
  const { bundle } = subject.software;
  const plugins = ['bridge', 'flannel', 'host-local', 'loopback', 'portmap'].map((name) => `/opt/cni/bin/${name}`);
  const more = [...plugins, '/usr/local/bin/containerd-shim-runc-v2'].map((install, n) => {
    const name = install.replace(/.*\//, '');
    return { name, version: 'v1.0.0', path: name, sha256: String(n).repeat(64), sizeBytes: 9, install, mode: '0755' };
  });
  const manifest = { ...bundle.manifest, files: [...bundle.manifest.files, ...more] };
  return { ...subject, software: { source: 'bundle', bundle: { ...bundle, manifest } } };
}

type Loss = readonly [name: string, lose: (sim: SimCluster) => unknown];

function lossesOf(running: SimCluster, before: ReadonlySet<string>): Loss[] {
  const onMachines = [...running.machines].flatMap(([host, { files, units }]): Loss[] => {
    const machineIn = (sim: SimCluster) => sim.machines.get(host) ?? expect.unreachable();
    // etcd's data has scenarios of its own.
    const placed = [...files].filter(([path, { type }]) => type !== 'directory' && !path.startsWith('/var/lib/etcd/'));
    return [
      ...placed.flatMap(([path]): Loss[] =>
        before.has(`${host} ${path}`) ? [] : [[`${host} ${path}`, (sim) => machineIn(sim).remove(path)]],
      ),
      ...[...units].flatMap(([unit, { state }]): Loss[] =>
        state === 'active'
          ? [[`${host} ${unit} stopped`, (sim) => control(machineIn(sim), 'stop', unit, sim.clock.now().getTime())]]
          : [],
      ),
    ];
  });
  const objects = (running.kube.stores()[0]?.recorded() ?? []).map(
    ({ object: { apiVersion, kind, metadata } }): Loss => {
      const { name, namespace } = metadata;
      const ref = { apiVersion, kind, name, ...(namespace !== undefined && { namespace }) };
      return [
        `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}`,
        (sim) => sim.kube.stores()[0]?.remove(ref),
      ];
    },
  );
  return [...onMachines, ...objects];
}

const confirm = async () => true;

it.each(Object.entries(SHAPES))(
  'status names each loss of %s first, and its advice to apply repairs it',
  async (_name, shape) => {
    const subject = withRealBundle(subjectOf(shape));
    const options = { config: subject.config, software: subject.software, seed: 1, issuer };
    const statusOf = (sim: SimCluster) =>
      sim.clock.drive(readStatus({ subject, ports: sim.process().ports }, new AbortController().signal));
    const repair = (sim: SimCluster) => sim.clock.drive(apply(targetIn(sim.process(), subject), { confirm }));
    const running = new SimCluster(options);
    const [first = expect.unreachable()] = running.machines.values();
    for (const name of ['age', 'haproxy', 'keepalived']) installByHand(first, name, running.clock.now().getTime());
    // Docker and podman bring a runc, which must not hide the loss of the bundle's.
    installByHand(first, 'runc', running.clock.now().getTime());
    const before = [...running.machines].flatMap(([host, { files }]) =>
      [...files.keys()].map((path) => `${host} ${path}`),
    );
    await repair(running);
    await running.clock.advance(10_000);
    expect((await statusOf(running)).healthy).toBe(true);

    const wrong: string[] = [];
    // The user has installed these programs, but keelson's services need them.
    const needed = shape.nodes === undefined ? /bin\/age$/ : /bin\/(?:age|haproxy|keepalived)$/;
    for (const [name, lose] of lossesOf(running, new Set(before.filter((one) => !needed.test(one))))) {
      const sim = new SimCluster({ ...options, from: running });
      await sim.clock.advance(4_000);
      lose(sim);
      sim.etcd.settle();
      const {
        healthy,
        findings: [headline],
      } = await statusOf(sim);
      const words =
        CALLED.find(([form]) => form.test(name))?.[1] ??
        name.replace(/(?:\.service)? stopped$/, '').replace(/.*[ /]/, '');
      const isHarmless = HARMLESS.some(([form]) => form.test(name));
      if (healthy !== isHarmless || (!healthy && !headline?.message.includes(words)))
        wrong.push(`${name}: ${healthy ? 'healthy' : headline?.message}`);
      if (headline?.code !== 'status.incomplete' || !headline.action.startsWith('Run keelson apply')) continue;
      await repair(sim);
      const after = await statusOf(sim);
      if (!after.healthy) wrong.push(`${name}, after apply: ${after.findings[0]?.message}`);
    }
    expect(wrong).toEqual([]);
  },
);
