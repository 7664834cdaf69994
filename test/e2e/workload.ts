import { expect } from 'vitest';
import type { Machine } from '../../lab/index.ts';
import { kubectl } from './nodes.ts';

const IMAGE = 'keelson.dev/lab/busybox:1.35.0';

/** A web server on each node behind one Service, as a workload would be. */
const workload = `
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      terminationGracePeriodSeconds: 0
      tolerations: [{ operator: Exists }]
      containers:
        - name: web
          image: ${IMAGE}
          command: ["sh", "-c", "hostname >/tmp/index.html; exec httpd -f -p 8080 -h /tmp"]
          readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 }
---
apiVersion: v1
kind: Service
metadata: { name: web }
spec:
  selector: { app: web }
  ports: [{ port: 80, targetPort: 8080 }]
`;

interface Pod {
  readonly name: string;
  readonly node: string;
  readonly ip: string;
}

/** Expects that a pod on each node reaches every other one by its address, and all of them by the Service's name. `machine` is a control plane. */
export async function expectWorkload(machine: Machine, nodes: number): Promise<void> {
  await machine.writeFile('/root/workload.yaml', workload);
  await kubectl(machine, 'apply', '-f', '/root/workload.yaml');
  await kubectl(machine, 'rollout', 'status', 'daemonset/web', '--timeout=180s');
  const columns = '{.metadata.name} {.spec.nodeName} {.status.podIP}';
  const path = `jsonpath={range .items[*]}${columns}{"\\n"}{end}`;
  const listed = await kubectl(machine, 'get', 'pods', '-l', 'app=web', '-o', path);
  const pods = listed
    .trim()
    .split('\n')
    .map((line): Pod => {
      const [name = '', node = '', ip = ''] = line.split(' ');
      return { name, node, ip };
    });
  expect(new Set(pods.map(({ node }) => node)).size).toBe(nodes);
  // The first script waits until every DNS server knows the Service, and the node's kube-proxy more than one of its endpoints. After that each answer counts.
  // Their watches back off for up to a minute after an outage of the API, so one DNS server may lag behind the other.
  const url = 'http://web.default.svc.cluster.local/';
  const known = [
    'late=0 good=0 first= many=; until [ $late -ge 500 ] || [ $good -ge 20 -a -n "$many" ]; do',
    `  if a=$(curl -sf --max-time 5 ${url}); then good=$((good+1)); [ -n "$first" ] || first=$a; [ "$a" = "$first" ] || many=yes; else good=0; fi`,
    '  [ $good -gt 0 -a -n "$many" ] || { late=$((late+1)); sleep 0.2; }; done',
  ].join('\n');
  const peers = pods.map(({ ip }) => `curl -sf --max-time 5 http://${ip}:8080/ || echo failed`).join('; ');
  const turns = Array.from({ length: 16 * nodes }, (_, turn) => turn + 1).join(' ');
  const service = `for i in ${turns}; do curl -sf --max-time 5 ${url} || echo failed; done`;
  const names = pods.map(({ name }) => name).sort();
  for (const { name } of pods) {
    const asked = async (script: string): Promise<string[]> =>
      (await kubectl(machine, 'exec', name, '--', 'sh', '-c', script)).trim().split('\n').sort();
    expect(await asked(peers), name).toEqual(names);
    const answers = await asked(`${known}\n${service}`);
    expect(answers, name).not.toContain('failed');
    // Each pod answers an equal part of the questions, but by chance. So two different answers are enough.
    expect(new Set(answers).size, name).toBeGreaterThanOrEqual(2);
  }
  await kubectl(machine, 'delete', '-f', '/root/workload.yaml');
}
