import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { neededPorts } from '../../src/checks/preflight/network.ts';
import type { Subject } from '../../src/checks/preflight/types.ts';
import { METRICS_PORTS } from '../../src/config/fields/monitoring.ts';
import { SURVIVOR_PORT } from '../../src/desired/survivor.ts';
import { PEER_PORT } from '../../src/model/peer-port.ts';
import { runningCluster } from '../../src/testing/views/nodes.ts';
import { scene } from '../../src/testing/views/scene.ts';

it('the table of ports has each port that keelson checks or opens', () => {
  const { view } = scene(runningCluster());
  const { nodes, members, podNetwork } = view.desired;
  const checked = nodes.flatMap((node) => neededPorts({ view, id: node.host, node, member: members[0] } as Subject));
  expect(checked.map(({ program }) => program)).toEqual(expect.arrayContaining(['etcd', 'kube-apiserver', 'kubelet']));
  const tcp = [...checked.map(({ port }) => port), ...Object.values(METRICS_PORTS), PEER_PORT, SURVIVOR_PORT];
  const ports = [...tcp.map((port) => `TCP ${port}`), `UDP ${podNetwork.tunnelPort}`];

  const page = readFileSync(join(import.meta.dirname, '../../docs/ports.md'), 'utf8');
  expect(ports.filter((port) => !page.includes(`\n| ${port} |`))).toEqual([]);
});
