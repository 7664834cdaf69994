import { describe, expect, it } from 'vitest';
import { hostId } from '../../model/ids.ts';
import type { CommandResult, ReadHost } from '../../ports/host.ts';
import { manualClock } from '../../testing/manual-clock.ts';
import { CLUSTER_HOSTS, controlPlaneNode, STACKED } from '../../testing/views/nodes.ts';
import { type Scene, scene } from '../../testing/views/scene.ts';
import type { Probe } from '../probe.ts';
import { gatherPreflight, NOT_ASKED } from './gather.ts';
import { fitnessProbe } from './node-requirements.ts';
import { overlayProbe } from './overlay.ts';
import { waysProbe } from './reachability.ts';

const viewOf = (change: Scene = {}) => scene({ hosts: CLUSTER_HOSTS, spec: STACKED, ...change }).view;
const all = new Set(CLUSTER_HOSTS.map(({ name }) => hostId(name)));

function parse<T>(probe: Probe<T>, host: string, stdout: string, stderr = ''): T {
  const result: CommandResult = { exitCode: 0, stdout, stderr };
  return probe.parse([result], viewOf().desired, hostId(host), { sentAt: 0, receivedAt: 0 });
}

describe('the search between nodes', () => {
  /** `PORT LISTENS CALLERS: TARGETS` of each search. */
  const searches = (view: ReturnType<typeof viewOf>, host: string, takingPart = all): string[] => {
    const [, ...args] = waysProbe(view, takingPart).commands(view.desired, hostId(host))[0]?.argv.slice(4) ?? [];
    const found: string[] = [];
    for (let left = args; left.length > 0; left = left.slice(Number(left[0]) + 1)) {
      const [, , , port, , listens, callers, ...targets] = left.slice(0, Number(left[0]) + 1);
      found.push(`${port} ${listens} ${callers}: ${targets.join(' ')}`);
    }
    return found;
  };
  it('leads from all to each API server, from there to each kubelet, and between control planes to etcd', () => {
    expect(searches(viewOf(), 'cp-0')).toEqual([
      '6443 yes 3: 10.77.0.20 10.77.0.21 10.77.0.22',
      '10250 yes 2: 10.77.0.20 10.77.0.21 10.77.0.22 10.77.0.30',
      '2379 yes 2: 10.77.0.20 10.77.0.21 10.77.0.22',
      '2380 yes 2: 10.77.0.20 10.77.0.21 10.77.0.22',
    ]);
    expect(searches(viewOf(), 'worker-0')).toEqual([
      '6443 no 0: 10.77.0.20 10.77.0.21 10.77.0.22',
      '10250 yes 3: 10.77.0.30',
    ]);
  });
  it('is for those who take part, and leaves ports to a control plane that is there', () => {
    const made = viewOf({ facts: { 'cp-0': { node: controlPlaneNode } } });
    const some = new Set([hostId('cp-0'), hostId('worker-0')]);
    expect(searches(made, 'cp-0', some)[0]).toBe('6443 no 0: 10.77.0.20');
  });
  it('has no etcd to find where that is elsewhere', () => {
    const view = viewOf({
      hosts: [
        { name: 'etcd-0', address: '10.77.0.10', role: 'etcd' },
        { name: 'cp-0', address: '10.77.0.20', role: 'control-plane' },
      ],
      spec: '  etcd: { topology: external }',
    });
    expect(searches(view, 'cp-0')).toEqual(['6443 yes 0: 10.77.0.20', '10250 yes 0: 10.77.0.20']);
    expect(waysProbe(view, all).commands(view.desired, hostId('etcd-0'))).toEqual([]);
  });
  it('is read by port', () => {
    const out =
      '6443|peer|10.77.0.20|ok|\n6443|peer|10.77.0.21|failed|No route to host\n2380|peer|10.77.0.20|failed|\n';
    expect(parse(waysProbe(viewOf(), all), 'cp-0', out)).toEqual(
      new Map([
        [
          6443,
          { self: { is: 'reached' }, others: new Map([['10.77.0.21', { is: 'failed', why: 'No route to host' }]]) },
        ],
        [2380, { self: { is: 'failed', why: 'no answer' }, others: new Map() }],
      ]),
    );
    const fromWorker = parse(waysProbe(viewOf(), all), 'worker-0', '6443|peer|10.77.0.20|ok|\n');
    expect(fromWorker.get(6443)?.self).toBeNull();
    expect(() => parse(waysProbe(viewOf(), all), 'cp-0', '', 'bash: not found\n')).toThrow('bash: not found');
  });
});

describe('what a machine brings', () => {
  // Recorded on Debian 12.
  const out = `cpus=2
memoryKiB=2019584
lacks=losetup
address=lo|127.0.0.1/8
address=eth0|10.77.0.20/24
route=10.77.0.0/24|eth0
default=4
cni=10-flannel.conflist
kubelet=/etc/default/kubelet|--v=2
resolver=/etc/resolv.conf|10.77.0.1
proxy=/etc/environment|https_proxy
noproxy=localhost
sysctl=/etc/sysctl.d/99-sysctl.conf|net/ipv4/ip_forward|0
`;
  it('is read', () => {
    expect(parse(fitnessProbe, 'cp-0', out)).toEqual({
      cpus: 2,
      memoryKiB: 2_019_584,
      lacks: ['losetup'],
      addresses: [
        { interface: 'lo', cidr: '127.0.0.1/8' },
        { interface: 'eth0', cidr: '10.77.0.20/24' },
      ],
      routes: [{ destination: '10.77.0.0/24', interface: 'eth0' }],
      defaultRoutes: ['4'],
      cniFiles: ['10-flannel.conflist'],
      kubeletArguments: [{ file: '/etc/default/kubelet', text: '--v=2' }],
      resolvers: [{ address: '10.77.0.1', file: '/etc/resolv.conf' }],
      proxies: [{ name: 'https_proxy', file: '/etc/environment' }],
      noProxy: 'localhost',
      bootSysctls: [{ file: '/etc/sysctl.d/99-sysctl.conf', name: 'net.ipv4.ip_forward', value: '0' }],
    });
    expect(() => parse(fitnessProbe, 'cp-0', 'cpus=\n')).toThrow('CPUs');
  });
  it('is asked of nodes alone', () => {
    const asked = (view: ReturnType<typeof viewOf>, host: string) => fitnessProbe.commands(view.desired, hostId(host));
    expect(asked(viewOf(), 'worker-0').map(({ builder }) => builder)).toEqual(['node-fitness']);
    expect(asked(scene().view, 'etcd-0')).toEqual([]);
  });
});

describe('packets of pods', () => {
  const called = (view: ReturnType<typeof viewOf>, host: string): readonly string[] =>
    overlayProbe(view, all)
      .commands(view.desired, hostId(host))
      .flatMap(({ argv }) => argv.slice(9));

  it('are looked for between all new nodes, and not on those that have a pod network', () => {
    expect(called(viewOf(), 'cp-0')).toEqual(['10.77.0.21', '10.77.0.22', '10.77.0.30']);
    const node = { ...controlPlaneNode, podSubnets: new Set(['10.244.0.1/24']) };
    const joined = viewOf({ facts: { 'cp-0': { node } } });
    expect(called(joined, 'cp-0')).toEqual([]);
    expect(called(joined, 'worker-0')).toEqual(['10.77.0.21', '10.77.0.22']);
  });
  it.each([
    ['arrive at once, and are sent once', ['heard'], []],
    ['of a machine that began too late arrive in a second exchange', ['silent', 'heard'], []],
    ['count as blocked after two exchanges', ['silent', 'silent'], ['10.77.0.21']],
  ])('%s', async (_what, states, silent) => {
    let exchanges = 0;
    const answer = (builder: string) =>
      builder === 'exchange-datagrams' ? `heard|10.77.0.20\n${states[exchanges++]}|10.77.0.21\n` : '';
    const host: ReadHost = {
      id: hostId('cp-0'),
      runAll: async (commands) => commands.map(({ builder }) => ({ exitCode: 0, stdout: answer(builder), stderr: '' })),
    };
    const sources = {
      hosts: new Map([[host.id, host]]),
      clock: manualClock(),
      forwarding: async () => NOT_ASKED,
      quick: true,
    };
    const facts = await gatherPreflight(viewOf(), sources, new AbortController().signal);
    expect(facts.get(host.id)?.overlay).toMatchObject({ value: { silent } });
    expect(exchanges).toBe(states.length);
  });
  it('prove nothing where a machine does not hear itself', () => {
    const read = (out: string) => parse(overlayProbe(viewOf(), all), 'cp-0', out);
    expect(read('heard|10.77.0.20\nsilent|10.77.0.21\nheard|10.77.0.22\n')).toEqual({
      asked: 2,
      silent: ['10.77.0.21'],
    });
    expect(read('silent|10.77.0.20\nsilent|10.77.0.21\n')).toBeNull();
  });
});
