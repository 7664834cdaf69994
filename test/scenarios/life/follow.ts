import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { installByHand } from '../../../src/testing/sim/machine-software.ts';
import { recordedIn } from '../../../src/testing/sim/vault.ts';
import { editObject } from '../adoption/owner.ts';
import type { Applied } from '../sim/apply.ts';
import { fresh, noted, releaseLock } from '../sim/commands.ts';
import { renewAll } from '../sim/kubeadm-certs.ts';
import { kubeadmReset } from '../sim/kubeadm-reset.ts';
import { choose } from '../sim/vault-commands.ts';
import { configOf, policy, subjectOf } from '../sim/world.ts';
import { allListed, corrected, edited, listed, membersOf } from './edits.ts';
import { type Life, records } from './life.ts';

const HOURS = 12 * 3_600_000;

/** What a command has printed at its end. */
interface Told {
  code: string;
  message: string;
  host?: string | undefined;
  action: string;
  /** The advice of all its findings. */
  advice: string;
}

/** The operator takes a way only if the advice has these words. The function returns whether there was something to do. */
type Way = readonly [codes: RegExp, words: RegExp, take: (life: Life, told: Told) => Promise<boolean> | boolean];

const ANY = /./;
const OUT_OF_DATE = /newest (?:copy|cluster\.yaml)|vault are out of date|Restore the vault directory/;
/** The advice asks for another cluster.yaml. The operator knows what they have edited, and takes that back. */
const EDIT = /cluster\.yaml|spec\.|Restore the old|Remove the setting/;
const REMOVAL =
  /(?:remove|take) \S+(?: machine)? (?:from|out of) cluster\.yaml|put another machine in|hosts trust --replace|only when it can reach all machines/i;

/** Any command may meet an old checkout. A changed vault needs only the same command again, which the operator gives in any case. */
const ofCheckouts: readonly Way[] = [
  [/^vault\.changed$/, /Run the same command again/, () => true],
  [/^vault\.diverged$/, /run keelson vault choose/, chooses],
  [/^safety\.(?:file-old|vault-old|vault-lost)$/, /Get the newest cluster\.yaml/, newestFile],
  [/^safety\.file-old$/, /If the rollback is meant/, meansRollback],
  [/^safety\.vault-old$/, /copy the vault’s directory/, newestCheckout],
  [/^safety\.vault-old$/, /permanently lost, run keelson vault choose local/, chooses],
];

const afterApply: readonly Way[] = [
  ...ofCheckouts,
  [ANY, ANY, followsAdvice],
  [ANY, /run keelson unlock/, unlock],
  [ANY, OUT_OF_DATE, newestCheckout],
  [ANY, /remove its address from \/etc\/keepalived/, withoutDeadPeers],
  [ANY, /Revert the change to spec\.controlPlane\.loadBalancer/, withOldBalancer],
  [ANY, /run: apt-get install/, installs],
  [ANY, /whose endpoint is/, withNamedEndpoint],
  [
    /^(?:change\.|check\.cgroup-driver|load-balancer\.|backup\.program|upgrade\.(?:refused|setting)|etcd\.ends|kube\.component-down|leave\.last)/,
    EDIT,
    takeBack,
  ],
  [/^change\.kubernetes-version$/, /Put v1\.36\.3 back|spec\.kubernetesVersion/, newerVersion],
  [/^change\.setting$/, /Restore the old value/, withPortInUse],
  [/^change\.setting$/, /Restore the old value/, withOldCgroupDriver],
  [ANY, /Put the original members back|write a new machine into cluster\.yaml under the name/, sameNames],
  [ANY, /with the old endpoint first/, withOldEndpoint],
  [ANY, REMOVAL, withoutDead],
  [/^leave\.not-dead$/, /switch the machine off/, switchesOffGivenAway],
  [ANY, /Otherwise switch \S+ off/, switchesOff],
  [/^safety\.quorum$/, /back into cluster\.yaml/, withLeavers],
  [ANY, /third member|Write a new machine with the role control-plane/, withThird],
  [ANY, /keelson restore|same restore again/, restore],
];

const afterRestore: readonly Way[] = [
  ...ofCheckouts,
  [ANY, /run keelson unlock/, unlock],
  [ANY, /remove its address from \/etc\/keepalived/, withoutDeadPeers],
  [ANY, /Revert the change to spec\.controlPlane\.loadBalancer/, withOldBalancer],
  [/^(?:safety\.vault-old|kubeadm\.expired)$/, ANY, followsAdvice],
  [ANY, OUT_OF_DATE, newestCheckout],
  [ANY, /Put v1\.36\.3 back/, newerVersion],
  [ANY, /back into cluster\.yaml, then|switch them off instead/, listsNamed],
  [ANY, /run: apt-get install/, installs],
  [/^(?:change\.|restore\.may-live|backup\.program)/, EDIT, takeBack],
  [ANY, REMOVAL, withoutDead],
  [/^backup\.member$/, /keelson restore FILE/, restore],
];

export function toldBy(ended: Applied): Told {
  if (ended.is !== 'failed') return { code: 'dead', message: '', action: '', advice: '' };
  const { code, message, action, details } = ended.error;
  const advice = [...new Set([action, ...(details.findings ?? []).map((one) => one.action)])].join(' ');
  return { code, message, host: details.host, action, advice };
}

/** Does what the advice of `apply` says. The operator also knows their own edits, and which machines are permanently lost. */
export async function follow(life: Life, told: Told): Promise<void> {
  if (told.action.startsWith('Run the same keelson restore again')) life.restores.goOn();
  // A run that has ended well does not notice a lost worker, but its owners do.
  if (told.code === 'dead') await withoutDead(life);
  else await takeFirst(afterApply, life, told);
}

async function takeFirst(ways: readonly Way[], life: Life, told: Told): Promise<boolean> {
  life.sim.note(`told: ${told.advice}`);
  for (const [codes, words, take] of ways)
    if (codes.test(told.code) && words.test(told.advice) && (await take(life, told))) return true;
  return false;
}

/** Does what a message says that has advice of its own. Returns whether there was something to do. */
async function followsAdvice(life: Life, { action, host }: Told): Promise<boolean> {
  const endpoint = /^Replace it there with the host and port of (\S+),/.exec(action)?.[1];
  if (endpoint !== undefined) return pointOwnNetwork(life, new URL(endpoint));
  if (/back into cluster\.yaml,? and run keelson apply[,.] /.test(action))
    return withLeavers(life) || (action.includes('under its name') && (await sameNames(life)));
  if (host === undefined || !allListed(life.shape).includes(host)) return false;
  // A machine that has never been part of the cluster needs no repair, so such advice would be wrong for it.
  if (/^Write spec\.kubernetesVersion|(?:^Set|Otherwise set) spec\.kubernetesVersion back to v/.test(action))
    return recordedIn(life.sim.vault).some(({ name }) => name === host) && takeBack(life);
  const machine = life.sim.machines.get(hostId(host));
  if (machine !== undefined && action.includes(`${host} reach the registry`)) machine.registry = true;
  else if (action.includes('kubeadm reset on')) kubeadmReset(life.sim, host);
  else if (action.includes('has missed an earlier restore')) {
    if (!newestCheckout(life)) machine?.remove(paths.record);
  } else if (action.startsWith('Run kubeadm certs renew all')) await renewAll(life.sim, hostId(host));
  else if (!action.startsWith('Put the recorded machine back')) return false;
  else if (!newestCheckout(life)) await newMachine(life, host);
  return true;
}

/** Writes the endpoint into the pod network of an adopted cluster. keelson itself must do that for a network that it has installed. */
function pointOwnNetwork({ sim, shape }: Life, { hostname, port }: URL): boolean {
  if (!shape.changed?.includes('the pod network')) return false;
  const values: Record<string, string> = { KUBERNETES_SERVICE_HOST: hostname, KUBERNETES_SERVICE_PORT: port };
  editObject(sim, 'DaemonSet', 'kube-flannel-ds', ({ spec }) => {
    for (const one of spec.template.spec.containers[0].env) if (one.name in values) one.value = values[one.name];
  });
  return true;
}

async function unlock({ sim }: Life): Promise<boolean> {
  await sim.clock.drive(releaseLock(sim, sim.desk));
  return true;
}

export function newestCheckout(life: Life): boolean {
  const { newest, sim } = life;
  const isOld = life.hasOldFile || records.some((name) => sim.vault[name] !== newest.vault[name]);
  if (isOld) {
    life.take({ ...newest, shape: corrected(newest.shape), applied: corrected(newest.applied) });
    sim.note('the operator takes the newest checkout over');
  }
  return isOld;
}

/** Takes the cluster.yaml that a colleague has applied, but not their vault. */
function newestFile(life: Life): boolean {
  if (!life.hasOldFile) return false;
  const { newest, sim } = life;
  life.take({ ...newest, shape: corrected(newest.shape), applied: corrected(newest.applied), vault: sim.vault });
  sim.note('the operator takes the newest cluster.yaml');
  return true;
}

/** An operator who has seen the newest cluster.yaml has taken a change back on purpose. */
function meansRollback(life: Life, { advice }: Told): boolean {
  life.revert = Number(/--revert (\d+)/.exec(advice)?.[1]);
  return true;
}

async function chooses({ sim, shape, mutation }: Life, { advice }: Told): Promise<boolean> {
  const name = /keelson vault choose (local)/.exec(advice)?.[1];
  await sim.clock.drive(choose(sim, fresh(sim, sim.desk, mutation), subjectOf(shape), name));
  return true;
}

function takeBack(life: Life): boolean {
  if (life.shape === life.applied) return false;
  life.write(life.applied);
  return true;
}

function withOldBalancer(life: Life): boolean {
  const balancer = life.applied.nodes?.balancer;
  const old = balancer === undefined ? null : edited(life.shape, { balancer });
  if (old !== null) life.write(old);
  return old !== null;
}

const ENDPOINTS = ['the address of the endpoint', 'a DNS name as the endpoint'] as const;

function withOldEndpoint(life: Life): boolean {
  const [old] = ENDPOINTS.flatMap((restores) => edited(life.shape, { restores }) ?? []);
  if (old !== undefined) life.write(old);
  return old !== undefined;
}

function withNamedEndpoint(life: Life, { advice }: Told): boolean {
  const { shape } = life;
  const others = ENDPOINTS.map((name) => edited(shape, { changes: name }) ?? edited(shape, { restores: name }));
  const named = others.find(
    (one) => one !== null && advice.includes(`is ${configOf(one).spec.controlPlane?.endpoint},`),
  );
  if (named) life.write(named);
  return Boolean(named);
}

/** If all control planes were lost, new ones may have got another port in an apply that came to no end. The refusal names the port that they have. */
function withPortInUse(life: Life): boolean {
  const { sim, shape } = life;
  const manifests = listed(shape, 'cp').flatMap(
    (host) => sim.machines.get(hostId(host))?.files.get(paths.apiServerManifest) ?? [],
  );
  const other = edited(shape, { changes: 'the port of the API server' });
  if (other === null || manifests.length === 0) return false;
  const flag = `--secure-port=${configOf(other).spec.controlPlane?.apiServerPort}`;
  if (!manifests.every(({ content }) => content.includes(flag))) return false;
  life.applied = other;
  life.write(other);
  return true;
}

/** The first plan after a restore cannot read this setting yet, so it counts as applied before keelson refuses it. */
function withOldCgroupDriver(life: Life, { message }: Told): boolean {
  const old = message.includes('cgroupDriver') ? edited(life.shape, { restores: 'the cgroup driver' }) : null;
  if (old !== null) life.write(old);
  return old !== null;
}

function installs({ sim }: Life, { advice }: Told): boolean {
  const commands = [...advice.matchAll(/On (\S+), run: apt-get install -y ([a-z ]*[a-z])/g)];
  for (const [, host = '', names = ''] of commands) {
    const machine = sim.machines.get(hostId(host));
    for (const name of names.split(' ')) if (machine !== undefined) installByHand(machine, name, sim.clock.wallMs());
  }
  return commands.length > 0;
}

/** Lists other machines in the place of those that are permanently lost. Where cluster.yaml cannot do without the name, the other machine has it, too. */
async function withoutDead(life: Life): Promise<boolean> {
  const { dead } = life;
  for (const host of dead) {
    const without = edited(life.shape, { removes: host });
    if (without !== null) {
      const isEven = membersOf(without).length % 2 === 0 && membersOf(life.shape).includes(host);
      const role = host.startsWith('cp') ? 'cp' : 'etcd';
      life.write((isEven ? edited(without, { adds: role }) : null) ?? without);
    } else await newMachine(life, host);
  }
  return dead.length > 0;
}

/** Lets other machines have the names of those that are permanently lost. */
async function sameNames(life: Life): Promise<boolean> {
  takeBack(life);
  const { dead } = life;
  for (const host of dead) await newMachine(life, host);
  return dead.length > 0;
}

/** Takes the addresses of machines that are permanently lost out of keepalived's configuration on the others. */
function withoutDeadPeers({ sim }: Life): boolean {
  const gone = [...sim.destroyed].map((id) => sim.machines.get(id)?.address);
  let isChanged = false;
  for (const machine of [...sim.machines.values()].filter(({ id }) => !sim.destroyed.has(id))) {
    const lines = machine.files.get(paths.keepalivedConfig)?.content.split('\n') ?? [];
    const kept = lines.filter((line) => !gone.includes(line.trim()));
    if (kept.length === lines.length) continue;
    machine.putFile(paths.keepalivedConfig, kept.join('\n'), '600', sim.clock.wallMs() / 1000);
    isChanged = true;
  }
  return isChanged;
}

function switchesOff(life: Life, { host }: Told): Promise<boolean> {
  if (host !== undefined) life.sim.destroy(hostId(host));
  return withoutDead(life);
}

function switchesOffGivenAway({ sim }: Life): boolean {
  const running = [...sim.destroyed].filter((id) => sim.machines.get(id)?.up === true);
  for (const id of running) sim.powerOff(id);
  return running.length > 0;
}

async function newMachine(life: Life, host: string): Promise<void> {
  const { sim } = life;
  await life.replace(hostId(host));
  sim.powerOn(hostId(host));
  // A founding that has lost all its machines has ended.
  if (!sim.handedOver && [...sim.machines.keys()].every((id) => sim.etcd.data(id) === undefined))
    sim.etcd.clusterIds.clear();
}

/** An upgrade that all control planes have begun goes on. */
function newerVersion(life: Life): boolean {
  const newer = edited(life.shape, { version: 'v1.36.3' });
  if (newer !== null) life.write(newer);
  return newer !== null;
}

/** Lists the machines again that were to leave, if any of them still exists. */
function withLeavers(life: Life): boolean {
  const { applied, shape, sim } = life;
  const leavers = allListed(applied).filter((host) => !host.startsWith('worker') && !allListed(shape).includes(host));
  return leavers.some((host) => !sim.destroyed.has(hostId(host))) && takeBack(life);
}

/** Two members need a third one before either can restart. */
function withThird(life: Life): boolean {
  const { shape } = life;
  const more = edited(shape, { adds: shape.nodes?.topology === 'stacked' ? 'cp' : 'etcd' });
  if (membersOf(shape).length > 2 || more === null) return false;
  life.write(more);
  return true;
}

/** Restores what the advice names: the data of the last members, or else the last backup. While members of etcd serve, nobody should have to. */
async function restore(life: Life, told: Told): Promise<boolean> {
  const { sim, shape, restores, mutation } = life;
  const flags = told.action.includes('restore --from-member') ? ({ file: '--from-member' } as const) : {};
  if (!(restores.hasBackup || 'file' in flags) || (sim.etcd.serving().length > 0 && !restores.begun)) return false;
  const process = await life.start();
  const work = restores.run(process, shape, mutation.policy ?? policy, [...sim.destroyed], flags);
  const ended = await sim.clock.drive(noted(sim, process, 'restore', work), HOURS);
  life.hasRestored = true;
  life.backsUpSince = null;
  const next = toldBy(ended);
  const hasActed = ended.is === 'failed' && (await takeFirst(afterRestore, life, next));
  if (hasActed && next.code === 'backup.member' && next.action.includes('the same command again'))
    await restore(life, told);
  return true;
}

function listsNamed(life: Life, { action, host }: Told): boolean {
  // No former cluster.yaml lists a machine whose join was interrupted, so the operator takes the other way that the message names.
  if (host !== undefined && action.includes('switch them off instead') && !allListed(life.applied).includes(host)) {
    life.sim.destroy(hostId(host));
    return true;
  }
  const named = /^Put (.*) back into cluster\.yaml, then/.exec(action)?.[1]?.split(', ') ?? [];
  if (named.length > 0) life.write(named.reduce((file, putsBack) => edited(file, { putsBack }) ?? file, life.shape));
  return named.length > 0;
}
