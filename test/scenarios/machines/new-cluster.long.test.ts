import { expect, it } from 'vitest';
import { NEWEST_EDITION, withDefaults } from '../../../src/config/defaults.ts';
import { configDigest } from '../../../src/config/digest.ts';
import { parseConfig } from '../../../src/config/parse.ts';
import { newFlannel } from '../../../src/model/components.ts';
import { clusterFile } from '../../../src/operations/init.ts';
import { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { unitOf } from '../../../src/testing/sim/systemd.ts';
import { applyFile, fileOn, storeOf } from '../sim/tuned.ts';
import { issuer, shapeOf, subjectOf } from '../sim/world.ts';

it.each([
  ['1', ['etcd-0']],
  ['stacked-1+1', ['cp-0']],
  ['external-1+1+1', ['etcd-0', 'cp-0']],
])(
  'the file that keelson init writes for %s applies with all that it suggests, and %j renew by themselves',
  async (text, renewing) => {
    const shape = shapeOf(text, 'packages');
    const plain = subjectOf(shape);
    const { kubernetesVersion, etcd, hosts } = plain.config.spec;
    const written = clusterFile(
      {
        name: 'lab',
        user: 'root',
        source: 'packages',
        kubernetesVersion,
        topology: etcd.topology,
        hosts: hosts.map(({ name, address, roles: [role = 'etcd'] }) => ({ name, address, role })),
      },
      'cluster.yaml',
    );
    const parsed = parseConfig(written.replace(/^ {2}#(?=\w)/gm, '  '), 'cluster.yaml');
    const config = parsed.ok ? withDefaults(parsed.config, NEWEST_EDITION) : expect.fail('it is no configuration');
    const file = { shape, subject: { ...plain, config, configDigest: configDigest(config) } };
    const sim = new SimCluster({ config, software: plain.software, seed: 1, issuer });

    expect([await applyFile(sim, file), await applyFile(sim, file)]).toEqual(['done', 'nothing-to-do']);
    const timed = [...sim.machines.values()].filter((machine) => unitOf(machine, 'keelson-renewal.timer').enabled);
    expect(timed.map(({ id }) => id)).toEqual(renewing);
    if (shape.nodes === undefined) return;
    expect(fileOn(sim, 'cp-0', '/etc/kubernetes/pki/sa.key')).toContain('BEGIN RSA');
    expect(fileOn(sim, 'cp-0', '/etc/kubernetes/pki/ca.key')).toContain('BEGIN EC');
    const flannel = storeOf(sim).get({
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      namespace: 'kube-flannel',
      name: 'kube-flannel-ds',
    });
    for (const image of Object.values(newFlannel)) expect(JSON.stringify(flannel)).toContain(image);
  },
);
