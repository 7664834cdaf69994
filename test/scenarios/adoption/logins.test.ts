import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { parse } from 'yaml';
import { targetOptions } from '../../../src/host/ssh-config.ts';
import type { SshTarget } from '../../../src/host/ssh-target.ts';
import { KeelsonError } from '../../../src/model/errors.ts';
import { hostTargets, locate } from '../../../src/operations/open/context.ts';
import { type NewMachine, openReach } from '../../../src/operations/unmanaged/reach.ts';
import { type Reach, surveyCluster } from '../../../src/operations/unmanaged/survey.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { shapeOf } from '../sim/world.ts';
import { adoptIn, newFile, withFiles } from './adopting.ts';
import { machineIn, madeByHand, reachOf } from './by-hand.ts';

const KEY = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGJ0v3bVh2mOTTfCkIhFQIdQb2G6n0gq2E0qz1o0Yb3C';
const never = new AbortController().signal;
const byHand = () => madeByHand(shapeOf('stacked-1+1', 'preinstalled'));

/** The only login that each machine accepts, as `USER@HOST:PORT`. A key file follows after a space if the machine needs one. */
type Logins = Readonly<Record<string, string>>;

/** Puts an ssh on the PATH that connects nowhere. The real `ssh -G` resolves each call with this configuration, and only the places in `logins` show a host key. */
function useSsh(config: string, logins: Logins): void {
  const folder = dirname(newFile());
  const real = `${execFileSync('sh', ['-c', 'command -v ssh'], { encoding: 'utf8' }).trim()} -F ${folder}/config`;
  const places = Object.values(logins).map((login) => /@(\S+)/.exec(login)?.[1]);
  const ssh = `#!/bin/sh
case $1 in -G | -V) exec ${real} "$@" ;; esac
shift 2
set -- $(${real} -G "$@" | awk '{ is[$1] = $2 } END { print is["hostname"], is["port"], is["userknownhostsfile"] }')
case $1:$2 in
  ${places.join(' | ')}) echo "[$1]:$2 ${KEY}" >"$3" ;;
  *) echo "ssh: connect to host $1 port $2: Connection timed out" >&2 ;;
esac
exit 255
`;
  writeFileSync(join(folder, 'config'), `Include ${folder}/included\n`);
  writeFileSync(join(folder, 'included'), config, { mode: 0o600 });
  writeFileSync(join(folder, 'ssh'), ssh, { mode: 0o755 });
  vi.stubEnv('PATH', `${folder}:${process.env.PATH}`);
  onTestFinished(() => void vi.unstubAllEnvs());
}

/** Returns the machine that lets ssh in, with the options that keelson gives it for this target. */
function machineAt(target: SshTarget, logins: Logins): string | undefined {
  const options = targetOptions(target, { knownHostsFile: '', connectMs: 0, aliveMs: 0 }, '');
  const settings = execFileSync('ssh', ['-G', '-T', ...options, '--', target.address], { encoding: 'utf8' });
  const all = (name: string) => settings.match(new RegExp(`(?<=^${name} ).+`, 'gm')) ?? [];
  const place = `${all('user')[0]}@${all('hostname')[0]}:${all('port')[0]}`;
  const offered = [place, ...all('identityfile').map((key) => `${place} ${key}`)];
  return Object.keys(logins).find((name) => offered.includes(logins[name] ?? ''));
}

/** Returns the real choice of logins, in front of the simulation's machines. */
async function reachWith(sim: SimCluster, hosts: readonly string[], logins: Logins, asked: NewMachine[] = []) {
  const real = await openReach({ hosts, allow: async (machines) => asked.push(...machines) > 0 });
  onTestFinished(async () => await real[Symbol.asyncDispose]());
  const process = sim.process();
  const logIn: Reach['logIn'] = async (machines, ...rest) => {
    await real.logIn(machines, ...rest);
    return new Map(
      machines.map(({ id, address }) => {
        const name = machineAt(real.targetOf(address), logins);
        const runAll = () => Promise.reject(new KeelsonError('host.auth', `${id} refuses the login`));
        return [address, (name && process.ports.machines.get(machineIn(sim, name).id)?.read) || { id, runAll }];
      }),
    );
  };
  return { ...reachOf(sim, [], process), given: real.given, targetOf: real.targetOf, logIn };
}

const MASTER = 'Host master\n  HostName 192.0.2.1\n  User admin\n  IdentityFile /keys/a\n';
const ON_MASTER = 'admin@192.0.2.1:22 /keys/a';

// WORKER stands for the address of the worker's Node.
it.each<[what: string, config: string, typed: string[], controlPlane: string, worker: string, written: unknown]>([
  [
    'an alias with the Node’s name',
    `${MASTER}Host worker-0\n  HostName 192.0.2.2\n  Port 2222\n  User deploy\n  IdentityFile /keys/b\n`,
    ['master'],
    ON_MASTER,
    'deploy@192.0.2.2:2222 /keys/b',
    { address: 'worker-0', user: 'deploy', port: 2222 },
  ],
  [
    'another alias of the Node’s address',
    `${MASTER}host=w1 *.lan # the worker\n  hostname "WORKER"\n  User root\n  IdentityFile /keys/b\n`,
    ['master'],
    ON_MASTER,
    'root@WORKER:22 /keys/b',
    { address: 'w1', user: 'root' },
  ],
  [
    'an entry for its address',
    `${MASTER}Host WORKER\n  User deploy\n  Port 2222\n`,
    ['master'],
    ON_MASTER,
    'deploy@WORKER:2222',
    { user: 'deploy', port: 2222 },
  ],
  [
    'another port behind the same address',
    '',
    ['admin@192.0.2.1:2201', 'deploy@192.0.2.1:2202'],
    'admin@192.0.2.1:2201',
    'deploy@192.0.2.1:2202',
    { address: '192.0.2.1', user: 'deploy', port: 2202 },
  ],
  [
    'its name, if its address is unreachable',
    '',
    ['admin@cp-0'],
    'admin@cp-0:22',
    'admin@worker-0:22',
    { address: 'worker-0' },
  ],
  [
    'its address, with the typed user and port, if its alias is outdated',
    'Host worker-0\n  HostName 192.0.2.99\nHost *\n  User deploy\n',
    ['admin@192.0.2.1:2222'],
    'admin@192.0.2.1:2222',
    'admin@WORKER:2222',
    undefined,
  ],
])('a worker is adopted through %s, and cluster.yaml logs in the same way', async (_what, config, typed, ...rest) => {
  const [controlPlane, worker, written] = rest;
  const [sim, file] = [await byHand(), newFile()];
  const { address } = machineIn(sim, 'worker-0');
  const logins = { 'cp-0': controlPlane, 'worker-0': worker.replace('WORKER', address) };
  useSsh(config.replace('WORKER', address), logins);
  await adoptIn(sim, file, { reach: await reachWith(sim, typed, logins) });
  const [, host] = parse(readFileSync(file, 'utf8')).spec.hosts;
  expect([host.address, host.ssh]).toEqual([address, written]);
  expect(hostTargets(await locate({ file })).map((target) => machineAt(target, logins))).toEqual(['cp-0', 'worker-0']);
});

it.each([
  ['machine', 'machineId', 'another'],
  ['clone with the same machine id', 'address', '10.99.0.30'],
] as const)(
  'an alias is shown first, and does not count if it leads to another cluster’s %s',
  async (_what, field, other) => {
    const sim = await byHand();
    const logins = { 'cp-0': ON_MASTER, 'worker-0': 'deploy@192.0.2.2:22' };
    useSsh(`${MASTER}Host worker-0\n  HostName 192.0.2.2\n  User deploy\n`, logins);
    const asked: NewMachine[] = [];
    const reach = await reachWith(sim, ['master'], logins, asked);
    const kube: Reach['kube'] = (...given) => {
      const api = reach.kube(...given);
      const { [field]: own, bootId } = machineIn(sim, 'worker-0');
      const ofAnother = (text: string) => text.replaceAll(own, other).replaceAll(bootId, 'another');
      return { ...api, list: async (...query) => JSON.parse(ofAnother(JSON.stringify(await api.list(...query)))) };
    };
    const { survey } = await withFiles(sim, surveyCluster({ ...reach, kube }, never));
    expect(asked.at(-1)).toMatchObject({ id: 'worker-0', login: 'deploy@worker-0' });
    expect(survey.machines[1]?.seen).toEqual({ is: 'unknown', because: expect.stringContaining('another machine') });
  },
);
