import { describe, expect, it } from 'vitest';
import { paths } from '../../desired/paths.ts';
import type { BalancerFact, BalancerUse, MachineFacts, UnitFacts, View } from '../../facts/types.ts';
import { hostId } from '../../model/ids.ts';
import { manualClock } from '../../testing/manual-clock.ts';
import { withServices } from '../../testing/services.ts';
import { balancerFact, filesFact, machineFacts, type Placed } from '../../testing/views/facts.ts';
import { absentVault, openVault, unit } from '../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../testing/views/stacked.ts';
import { done, worldWith } from '../../testing/world.ts';
import { loadBalancer } from './load-balancer.ts';

const on = hostId('cp-1');
const step = loadBalancer.bind({}, on);
const WRITTEN = 1000;

interface Machine {
  source?: 'bundle' | 'packages' | 'preinstalled';
  files?: Readonly<Record<string, Placed>>;
  units?: Readonly<Record<string, Partial<UnitFacts>>>;
  balancer?: Partial<BalancerFact>;
  machine?: Partial<MachineFacts>;
  use?: Readonly<Record<string, Partial<BalancerUse>>>;
  interface?: string;
  multicast?: boolean;
  /** Whether the vault is still to be made. */
  first?: boolean;
}

function viewOf({
  source = 'preinstalled',
  files = {},
  units = {},
  balancer = {},
  use = {},
  first = false,
  ...more
}: Machine = {}): View {
  const nic = more.interface === undefined ? '' : `\n      interface: ${more.interface}`;
  const keepalived = more.multicast === true ? '\n      keepalived: { multicast: true }' : '';
  const config = stackedConfig({
    source,
    controlPlane: `    loadBalancer:\n      kind: haproxy-keepalived\n      virtualIP: 10.77.0.100${nic}${keepalived}\n`,
  });
  const vault = first ? absentVault : openVault('founding');
  const software =
    source === 'packages'
      ? { source, repository: { url: 'https://packages.example/', signingKey: '' } }
      : { source: 'preinstalled' as const };
  return nodesView(config, {
    vault,
    software,
    hosts: {
      [on]: {
        files: filesFact(files),
        machine: machineFacts(more.machine),
        units: new Map(Object.entries(units).map(([name, change]) => [name, { ...unit(), ...change }])),
        balancer: balancerFact(['10.77.0.21'], balancer),
        balancerUse: new Map(
          Object.entries(use).map(([name, one]) => [name, { link: null, packaged: false, besides: [], ...one }]),
        ),
      },
    },
  });
}

/** Applies the step, and returns what it did, and the files that are there afterwards. */
async function applied(view: View, refuses?: string, did: string[] = [], routers = '') {
  const files: Record<string, Placed> = {};
  const world = worldWith({
    clock: manualClock(),
    host: {
      id: on,
      runAll: withServices(
        () => did.length,
        async () => [done('refused\n')],
      ),
      run: async ({ builder, argv }) => {
        const words = builder === 'systemctl' ? argv.slice(1) : argv.slice(4);
        did.push([builder, ...words].join(' '));
        if (builder === 'check-load-balancer' && argv[4] === refuses)
          return { ...done('[ALERT] unknown keyword'), exitCode: 1 };
        return done(builder === 'listen-for-routers' ? routers : '');
      },
      putFiles: async (specs) => {
        for (const { path, content, mode } of specs) {
          did.push(`put ${path} ${mode}`);
          files[path] = { content, mode };
        }
        return [];
      },
    },
  });
  await step.apply(world, view);
  return { did, files };
}

async function goodFiles(): Promise<Record<string, Placed>> {
  return (await applied(viewOf())).files;
}

/** Returns the files with another state of one of them. */
function but(good: Readonly<Record<string, Placed>>, path: string, change: Partial<Placed>): Record<string, Placed> {
  return { ...good, [path]: { content: '', mode: '', ...good[path], ...change } };
}

const running = { startedAt: WRITTEN + 10, settledAt: WRITTEN + 10 };
const bothRun = { 'haproxy.service': running, 'keepalived.service': running };

function summaries(view: View): unknown {
  const check = step.judge(view);
  if (check.is === 'needed') return check.changes.map(({ summary }) => summary);
  return check.is === 'blocked' ? [check.finding.code, check.finding.message] : check.is;
}

describe('the verdict', () => {
  it('of a machine with nothing: files, units, in the order in which they are needed', () => {
    expect(summaries(viewOf())).toEqual([
      'create /etc/haproxy/haproxy.cfg (644)',
      'enable haproxy.service',
      'start haproxy.service',
      'create /etc/keepalived/keepalived.conf (600)',
      'create /etc/keepalived/check_apiserver.sh (755)',
      'enable keepalived.service',
      'start keepalived.service',
    ]);
  });

  it('is satisfied by what apply has made', async () => {
    expect(summaries(viewOf({ files: await goodFiles(), units: bothRun }))).toBe('satisfied');
  });

  const cases: readonly [string, (good: Awaited<ReturnType<typeof goodFiles>>) => Machine, unknown][] = [
    [
      'haproxy has not read its file yet',
      (good) => ({
        files: but(good, paths.haproxyConfig, { mtime: WRITTEN + 20 }),
        units: bothRun,
      }),
      ['reload haproxy.service'],
    ],
    [
      'haproxy was reloaded since the file was written',
      (good) => ({
        files: but(good, paths.haproxyConfig, { mtime: WRITTEN + 20 }),
        units: { ...bothRun, 'haproxy.service': { ...running, settledAt: WRITTEN + 30 } },
      }),
      'satisfied',
    ],
    [
      'the script’s mode is wrong',
      (good) => ({
        files: but(good, paths.checkScript, { mode: '777' }),
        units: bothRun,
      }),
      ['mode of /etc/keepalived/check_apiserver.sh 777 -> 755', 'reload keepalived.service'],
    ],
    [
      'keepalived was stopped and disabled',
      (good) => ({ files: good, units: { ...bothRun, 'keepalived.service': { active: 'inactive', enabled: false } } }),
      ['enable keepalived.service', 'start keepalived.service'],
    ],
  ];
  it.each(cases)('%s', async (_when, machine, expected) => {
    expect(summaries(viewOf(machine(await goodFiles())))).toEqual(expected);
  });

  it.each<[string, Machine, unknown]>([
    [
      'a program that nobody brings',
      { machine: { absentPrograms: ['keepalived'] } },
      [
        'load-balancer.programs',
        'cp-1 has no keepalived for the load balancer, and spec.software.source is preinstalled',
      ],
    ],
    [
      'a haproxy that serves somebody',
      { files: { [paths.haproxyConfig]: { content: 'global\n\nfrontend web\n  bind :80\n', mode: '644' } } },
      ['load-balancer.foreign', '/etc/haproxy/haproxy.cfg on cp-1 is not from keelson: it serves something'],
    ],
    [
      'a haproxy that somebody has set something for',
      { files: { [paths.haproxyConfig]: { content: 'global\n  maxconn 9\n', mode: '644' } } },
      [
        'load-balancer.foreign',
        '/etc/haproxy/haproxy.cfg on cp-1 is not from keelson: it is not the default file of the package',
      ],
    ],
    [
      'a keepalived that includes what it serves',
      { files: { [paths.keepalivedConfig]: { content: 'include /etc/keepalived/conf.d/*.conf\n', mode: '644' } } },
      ['load-balancer.foreign', '/etc/keepalived/keepalived.conf on cp-1 is not from keelson: it serves something'],
    ],
    [
      'a configuration that is a symbolic link',
      { use: { keepalived: { link: '/srv/keepalived.conf' } } },
      [
        'load-balancer.foreign',
        '/etc/keepalived/keepalived.conf on cp-1 is not from keelson: it is a symbolic link to /srv/keepalived.conf, and keelson does not create links there',
      ],
    ],
    [
      'a haproxy that reads other files besides',
      { use: { haproxy: { packaged: true, besides: ['/etc/haproxy/conf.d/web.cfg'] } } },
      [
        'load-balancer.foreign',
        '/etc/haproxy/conf.d/web.cfg on cp-1 is not from keelson: haproxy.service reads it in addition to /etc/haproxy/haproxy.cfg',
      ],
    ],
    [
      'somebody’s script of the same name',
      { files: { [paths.checkScript]: { content: '#!/bin/sh\ntrue\n', mode: '755' } } },
      [
        'load-balancer.foreign',
        '/etc/keepalived/check_apiserver.sh on cp-1 is not from keelson: somebody else has written it',
      ],
    ],
    [
      'a virtual IP of another subnet',
      { balancer: { addresses: [{ interface: 'host0', address: '10.77.0.21', prefixLength: 27 }] } },
      ['load-balancer.network', '10.77.0.100 is not in the subnet of cp-1, 10.77.0.21/27 on host0'],
    ],
    [
      'an address that somebody has',
      { first: true, balancer: { taken: '52:54:00:12:34:56' } },
      [
        'load-balancer.address-taken',
        '10.77.0.100 is in use already: 52:54:00:12:34:56 answers for it on the network of cp-1',
      ],
    ],
    [
      'an interface that is not there',
      { interface: 'eth7' },
      ['load-balancer.network', '10.77.0.100 is in no subnet of eth7 on cp-1, which has no address'],
    ],
  ])('blocks on %s', (_what, machine, expected) => expect(summaries(viewOf(machine))).toEqual(expected));

  it('goes on with a haproxy of keelson’s that somebody has since given a file of his own', async () => {
    const use = { haproxy: { besides: ['/etc/haproxy/conf.d/web.cfg'] } };
    expect(summaries(viewOf({ files: await goodFiles(), units: bothRun, use }))).toBe('satisfied');
  });

  it('takes its own address for nobody else’s', () => {
    expect(summaries(viewOf({ balancer: { taken: '52:54:00:12:34:56' } }))).toContain('start keepalived.service');
  });

  it('writes over what a package brings, which serves nobody', () => {
    const files = { [paths.haproxyConfig]: { content: 'global\n  daemon\ndefaults\n  mode http\n', mode: '644' } };
    const use = { haproxy: { packaged: true } };
    expect(summaries(viewOf({ source: 'packages', files, use }))).toContain('change /etc/haproxy/haproxy.cfg');
  });
});

describe('apply', () => {
  it('has each file accepted by its program before it is placed, haproxy first', async () => {
    expect((await applied(viewOf())).did).toEqual([
      'check-load-balancer haproxy',
      'put /etc/haproxy/haproxy.cfg 644',
      'systemctl --no-reload enable haproxy.service',
      'systemctl --no-block reload-or-restart haproxy.service',
      'put /etc/keepalived/check_apiserver.sh 755',
      'check-load-balancer keepalived',
      'put /etc/keepalived/keepalived.conf 600',
      'systemctl --no-reload enable keepalived.service',
      'systemctl --no-block reload-or-restart keepalived.service',
      'listen-for-routers 10.77.0.21 1.3',
    ]);
  });

  it('places nothing that its program refuses', async () => {
    const did: string[] = [];
    await expect(applied(viewOf(), 'haproxy', did)).rejects.toMatchObject({
      code: 'load-balancer.refused',
      message: expect.stringContaining('[ALERT] unknown keyword'),
    });
    expect(did).toEqual(['check-load-balancer haproxy']);
  });

  it('leaves alone what is right', async () => {
    const view = viewOf({
      files: await goodFiles(),
      units: { ...bothRun, 'keepalived.service': { active: 'failed' } },
    });
    expect((await applied(view)).did.filter((line) => line.startsWith('systemctl'))).toEqual([
      'systemctl --no-block reload-or-restart keepalived.service',
    ]);
  });

  it('ends connections to an API server that is gone, before the socket leads to another process', async () => {
    const files = await goodFiles();
    const content = `${String(files[paths.haproxyConfig]?.content)}  server cp-9 10.77.0.29:6443\n`;
    const view = viewOf({ files: { ...files, [paths.haproxyConfig]: { content, mode: '644' } }, units: bothRun });
    expect(summaries(view)).toEqual([
      'change /etc/haproxy/haproxy.cfg',
      'end connections to the API server of cp-9',
      'reload haproxy.service',
    ]);
    expect((await applied(view)).did.slice(1, 4)).toEqual([
      'put /etc/haproxy/haproxy.cfg 644',
      'disable-servers /var/lib/haproxy/keelson.sock kube-apiserver cp-9',
      'systemctl --no-block reload-or-restart haproxy.service',
    ]);
  });

  it('ends keepalived, which has only listened yet, when somebody announces its virtual router id', async () => {
    const did: string[] = [];
    await expect(applied(viewOf(), undefined, did, 'router=51|10.77.0.9\n')).rejects.toMatchObject({
      code: 'load-balancer.router-id',
      message: '10.77.0.9 announces itself as virtual router 51 on the network of cp-1: that ID is already in use',
    });
    expect(did.slice(-3)).toEqual([
      'listen-for-routers 10.77.0.21 1.3',
      'systemctl stop keepalived.service',
      'systemctl disable keepalived.service',
    ]);
  });

  it('listens no more where keepalived runs', async () => {
    const running = await applied(viewOf({ units: bothRun }));
    expect(running.did.join()).not.toContain('listen-for-routers');
  });

  it('ends pods that did the same before, and has the port then', async () => {
    const pod = { content: '# Written by keelson.\napiVersion: v1\n', mode: '600' };
    const view = viewOf({ files: { [paths.haproxyManifest]: pod, [paths.keepalivedManifest]: pod } });
    expect(summaries(view)).toEqual(
      expect.arrayContaining([`remove ${paths.keepalivedManifest}`, `remove ${paths.haproxyManifest}`]),
    );
    const { did } = await applied(view);
    expect(did[0]).toBe(`remove-paths ${paths.keepalivedManifest} ${paths.haproxyManifest}`);
    expect(did[1]).toBe('check-load-balancer haproxy');
  });

  it('keeps the socket of an older keelson on Debian, and moves it where a boot removes its directory', async () => {
    const good = await goodFiles();
    const content = String(good[paths.haproxyConfig]?.content).replace('socket /var/lib/', 'socket /run/');
    const older = { files: but(good, paths.haproxyConfig, { content }), units: bothRun };
    expect(step.judge(viewOf(older))).toEqual({ is: 'satisfied' });
    expect(summaries(viewOf({ ...older, machine: { missingTools: ['apt-get'] } }))).toEqual([
      'change /etc/haproxy/haproxy.cfg',
      'reload haproxy.service',
    ]);
  });

  it('puts the address on the interface that has the machine’s own, or on the one that is named', async () => {
    const two = {
      addresses: [
        { interface: 'host0', address: '10.77.0.21', prefixLength: 24 },
        { interface: 'eth1', address: '10.77.0.99', prefixLength: 25 },
      ],
    };
    const conf = async (machine: Machine) => (await applied(viewOf(machine))).files[paths.keepalivedConfig]?.content;
    expect(await conf({ balancer: two })).toMatch(/interface host0\n[\s\S]*10\.77\.0\.100\/24\n/);
    expect(await conf({ balancer: two, interface: 'eth1' })).toMatch(
      /interface host0\n[\s\S]*10\.77\.0\.100\/25 dev eth1\n/,
    );
    // With multicast, the interface of the machine's own address does not matter.
    expect(await conf({ balancer: two, interface: 'eth1', multicast: true })).toMatch(
      /interface eth1\n[\s\S]*10\.77\.0\.100\/25\n/,
    );
  });
});
