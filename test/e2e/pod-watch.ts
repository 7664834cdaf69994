import { uptime } from 'node:os';
import type { Machine } from '../../lab/index.ts';
import { kubectl } from './nodes.ts';

const IMAGE = 'keelson.dev/lab/busybox:1.35.0';

/**
 * Asks for a name, and asks the Service of the API, four times a second, from a pod on each node. No drain moves such a pod. A lost DNS packet does not delay the
 * next question, and the Service is asked by its address, so each figure is about one thing. One curl makes all connections, to spare the CPUs.
 */
const watchers = `
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: watcher }
spec:
  selector: { matchLabels: { app: watcher } }
  template:
    metadata: { labels: { app: watcher } }
    spec:
      terminationGracePeriodSeconds: 0
      tolerations: [{ operator: Exists }]
      containers:
        - name: watcher
          image: ${IMAGE}
          # Without a request a pod gets no processor time on a busy computer, and measures that.
          resources: { requests: { cpu: 300m } }
          command:
            - sh
            - -c
            - |
              tell() { read -r now _ </proc/uptime; echo "$1 $now"; }
              while true; do
                { nslookup -type=a kubernetes.default.svc.cluster.local >/dev/null 2>&1 && tell dns; } &
                sleep 0.25
              done &
              curl -sk --max-time 1 --rate 4/s -H "Connection: close" -o /dev/null -w "%{stderr}%{http_code}\\n" \\
                "https://$KUBERNETES_SERVICE_HOST/version?n=[1-1000000]" 2>&1 |
                while read -r code; do [ "$code" != 200 ] || tell service; done
`;

export async function startWatchers(machine: Machine): Promise<void> {
  await machine.writeFile('/root/watchers.yaml', watchers);
  await kubectl(machine, 'apply', '-f', '/root/watchers.yaml');
  await kubectl(machine, 'rollout', 'status', 'daemonset/watcher', '--timeout=180s');
}

export async function stopWatchers(machine: Machine): Promise<void> {
  await kubectl(machine, 'delete', 'daemonset/watcher');
}

/** A time without an answer, in seconds, and when it ended. */
export interface Silence {
  readonly seconds: number;
  readonly until: Date;
}

/** Returns the longest time without an answer that any pod has seen, by what it asked for. The pod on the node `dead` is not asked. */
export async function longestSilences(
  machine: Machine,
  dead = '',
): Promise<Readonly<Record<'dns' | 'service', Silence>>> {
  const which = ['-l', 'app=watcher', `--field-selector=spec.nodeName!=${dead}`];
  const names = (await kubectl(machine, 'get', 'pods', ...which, '-o', 'name')).trim().split('\n');
  const logs = await Promise.all(names.map((name) => kubectl(machine, 'logs', name)));
  const startedAt = Date.now() - uptime() * 1000;
  const longest = (what: string): Silence =>
    logs
      .flatMap((log) => {
        const at = log
          .split('\n')
          .flatMap((line) => (line.startsWith(`${what} `) ? [Number(line.slice(what.length))] : []));
        return at.slice(1).map((time, n) => ({ time, seconds: time - (at[n] ?? time) }));
      })
      .map(({ time, seconds }) => ({ seconds, until: new Date(startedAt + time * 1000) }))
      .reduce((a, b) => (b.seconds > a.seconds ? b : a));
  return { dns: longest('dns'), service: longest('service') };
}

/** Returns one line for a person, with the time in which a journal shows what happened just then. */
export function silenceText({ seconds, until }: Silence): string {
  return `${seconds.toFixed(1)} s until ${until.toISOString().slice(11, 19)}Z`;
}
