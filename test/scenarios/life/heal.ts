import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { recordedIn } from '../../../src/testing/sim/vault.ts';
import { editObject } from '../adoption/owner.ts';
import type { Applied } from '../sim/apply.ts';
import { codeOf } from '../sim/apply.ts';
import { fresh, noted, releaseLock, runOne } from '../sim/commands.ts';
import { checkConverged } from '../sim/converge.ts';
import { deleteNode } from '../sim/fault.ts';
import { renewAll } from '../sim/kubeadm-certs.ts';
import { kubeadmReset } from '../sim/kubeadm-reset.ts';
import { rotate } from '../sim/rotation.ts';
import { otherVersions, present } from '../sim/versions.ts';
import { configOf, policy } from '../sim/world.ts';
import { allListed, corrected, edited, listed, membersOf } from './edits.ts';
import { checkThefts, replaceStolenKeys } from './keys.ts';
import { type Life, records } from './life.ts';
import { checkStatus } from './status.ts';
import { beginTakingAway } from './take-away.ts';
import { checkPatches, checkUpkeep } from './use-watch.ts';
import { removeNamed, repairAgents } from './workloads.ts';
import { setRight } from './world.ts';

const HOURS = 12 * 3_600_000;
const MOST_COMMANDS = 20;
/** An operator gives up after the same error has come so often. */
const MOST_FAILURES = 7;

/**
 * What the documentation says to do next, by the code with which `apply` ends. Each returns whether there was something to do.
 */
const ways: readonly (readonly [RegExp, (life: Life) => Promise<boolean> | boolean])[] = [
  [/^lock\.held$/, unlock],
  [/^safety\.(?:vault-old|vault-lost|cluster-id|machine-id|unknown-member|all-data-gone)$/, newestCheckout],
  [/^load-balancer\.unknown-peer$/, withoutDeadPeers],
  [
    /^(?:change\.|check\.cgroup-driver|load-balancer\.|backup\.program|upgrade\.(?:refused|setting)|etcd\.ends|kube\.component-down|leave\.last)/,
    takeBack,
  ],
  [/^change\.kubernetes-version$/, newerVersion],
  [/^change\.setting$/, withPortInUse],
  [/^(?:leave\.not-dead|safety\.founding-members)$/, sameNames],
  [/./, withoutDead],
  [/^safety\.quorum$/, withLeavers],
  [/^safety\.quorum$/, withThird],
  [
    /^(?:safety\.(?:(?:all-)?data-gone|cluster-id|member-removed)|step\.not-settled|safety\.(?:quorum|others-unhealthy|unknown-fact))$/,
    restore,
  ],
  // Only the newest vault knows what an interrupted run has begun.
  [/./, newestCheckout],
];

/**
 * Ends all faults, and does what keelson's documentation says until `apply` has nothing left to do. A cluster for which that leads nowhere is in a dead end.
 */
export async function heal(life: Life): Promise<void> {
  const { sim } = life;
  sim.note('the faults end');
  life.watch.seeForgotten();
  setRight(life);
  // keelson cannot tell that an empty vault is an old copy, nor one that only lacks a machine without a member of etcd. The colleague goes on.
  const { shape: newest } = life.newest;
  const isMember = (host: string): boolean =>
    membersOf(newest).includes(host) && sim.etcd.data(hostId(host)) !== undefined;
  const lacksNode = [...listed(newest, 'worker'), ...listed(newest, 'cp'), ...listed(newest, 'etcd')].some(
    (host) => !isMember(host) && !recordedIn(sim.vault).some(({ name }) => name === host),
  );
  if (sim.vault.identity === null || lacksNode) newestCheckout(life);
  life.applied = corrected(life.applied);
  if (corrected(life.shape) !== life.shape) life.write(corrected(life.shape));
  await sim.rest();
  life.watch.bringBackForgotten();
  let last: Applied = { is: 'died' };
  const seen = new Map<string, number>();
  for (let n = 0; n < MOST_COMMANDS && sim.violations.length === 0; n += 1) {
    const before = { ...sim.vault };
    life.watch.seeCommand();
    const { shape, mutation } = life;
    last = await life.use.during(shape, () =>
      sim.clock.drive(runOne(sim, fresh(sim, sim.desk, mutation), shape, mutation), HOURS),
    );
    checkUpkeep(sim, shape, last);
    life.compare(before);
    if (last.is === 'done' || last.is === 'nothing-to-do') {
      life.applies();
      if ((await replaceStolenKeys(life)) || (await endsRotation(life))) continue;
      if (life.dead.length === 0 && !removeReturnedNodes(life) && !removeOverlooked(life)) break;
    }
    const code = codeOf(last) ?? 'dead';
    seen.set(code, (seen.get(code) ?? 0) + 1);
    if (seen.get(code) === MOST_FAILURES) break;
    await sim.clock.advance(30_000);
    if (await tendsWorkloads(life, last)) {
      seen.delete(code);
      continue;
    }
    // A command that failed is given again first, as its message says.
    if ((seen.get(code) ?? 0) < 2 && !/^(?:lock|change|safety|vault|dead)/.test(code)) continue;
    const { action = '', host } = last.is === 'failed' ? last.error.toJSON() : {};
    const cannotFound = code === 'safety.founding-members' && (seen.get(code) ?? 0) > 1;
    const isLost = code === 'safety.all-data-gone' && !life.restores.hasBackup;
    if (cannotFound || isLost || /, start over: run keelson reset/.test(action)) return beginTakingAway(life);
    const untouched = { ...sim.vault };
    if (action.startsWith('Run the same keelson restore again')) life.restores.goOn();
    if (!(await followsAdvice(life, action, host)))
      for (const [pattern, way] of ways) if (pattern.test(code) && (await way(life))) break;
    life.compare(untouched);
  }
  if (sim.violations.length > 0) return;
  await sim.clock.advance(60_000);
  await checkConverged(sim, life.shape, last, life.mutation);
  for (const what of sim.violations.length === 0 ? sim.kube.staleClients() : []) sim.violate('one-authority', what);
  if (sim.violations.length === 0) checkThefts(life);
  if (sim.violations.length === 0) checkPatches(sim, life.shape);
  if (sim.violations.length === 0) life.restores.check();
  if (sim.violations.length === 0) await checkStatus(life, true);
}

/** Workers stay behind while a rotation of Kubernetes' keys is paused, so the operator finishes it. Returns whether there was one. */
async function endsRotation(life: Life): Promise<boolean> {
  const { sim, shape } = life;
  const { keyRotation } = sim.vault;
  if (!keyRotation || shape.version === undefined || otherVersions(sim).length === 0) return false;
  const before = { ...sim.vault };
  await rotate(sim, shape, { keys: [...keyRotation.keys.keys()], ...(keyRotation.back ? { undo: true } : {}) });
  life.compare(before);
  return true;
}

/** Repairs or deletes the workloads for which a drain was refused or has stopped. Returns whether there were any. */
async function tendsWorkloads(life: Life, ended: Applied): Promise<boolean> {
  if (ended.is !== 'failed' || !/^(?:drain\.|upgrade\.webhook)/.test(ended.error.code)) return false;
  const { code, message, details } = ended.error;
  if (code === 'drain.worse-off' && (await repairAgents(life))) return true;
  return removeNamed(life, [message, ...(details.findings ?? []).map((found) => found.message)].join('\n'));
}

/** Does what a message says that has advice of its own. Returns whether there was something to do. */
async function followsAdvice(life: Life, action: string, host?: string): Promise<boolean> {
  const endpoint = /^Replace it there with the host and port of (\S+),/.exec(action)?.[1];
  if (endpoint !== undefined) return pointOwnNetwork(life, new URL(endpoint));
  if (/back into cluster\.yaml,? and run keelson apply[,.] /.test(action))
    return withLeavers(life) || (action.includes('under its name') && sameNames(life));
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
  else if (!newestCheckout(life)) newMachine(life, host);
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

function newestCheckout(life: Life): boolean {
  const { newest, sim } = life;
  const isOld = records.some((name) => sim.vault[name] !== newest.vault[name]);
  if (isOld) {
    life.take({ ...newest, shape: corrected(newest.shape), applied: corrected(newest.applied) });
    sim.note('the operator takes the newest checkout over');
  }
  return isOld;
}

function takeBack(life: Life): boolean {
  if (life.shape === life.applied) return false;
  life.write(life.applied);
  return true;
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

/** Lists other machines in the place of those that are permanently lost. Where cluster.yaml cannot do without the name, the other machine has it, too. */
function withoutDead(life: Life): boolean {
  const { dead } = life;
  for (const host of dead) {
    const without = edited(life.shape, { removes: host });
    if (without !== null) {
      const isEven = membersOf(without).length % 2 === 0 && membersOf(life.shape).includes(host);
      const role = host.startsWith('cp') ? 'cp' : 'etcd';
      life.write((isEven ? edited(without, { adds: role }) : null) ?? without);
    } else newMachine(life, host);
  }
  return dead.length > 0;
}

/** Lets other machines have the names of those that are permanently lost. */
function sameNames(life: Life): boolean {
  takeBack(life);
  const { dead } = life;
  for (const host of dead) newMachine(life, host);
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

function newMachine({ sim }: Life, host: string): void {
  sim.replace(hostId(host));
  sim.destroyed.delete(hostId(host));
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

/** Restores the last backup. While members of etcd serve, nobody should have to. */
async function restore(life: Life): Promise<boolean> {
  const { sim, shape, restores, mutation } = life;
  if (!restores.hasBackup || (sim.etcd.serving().length > 0 && !restores.begun)) return false;
  const process = fresh(sim, sim.desk, mutation);
  const work = restores.run(process, shape, mutation.policy ?? policy, [...sim.destroyed]);
  const ended = await sim.clock.drive(noted(sim, process, 'restore', work), HOURS);
  life.hasRestored = true;
  life.backsUpSince = null;
  if (codeOf(ended) === 'lock.held') return unlock(life);
  if (codeOf(ended) === 'load-balancer.unknown-peer') return withoutDeadPeers(life);
  const { action = '', host } = ended.is === 'failed' ? ended.error.toJSON() : {};
  const hasOwnAdvice = codeOf(ended) === 'safety.vault-old' || codeOf(ended) === 'kubeadm.expired';
  if (hasOwnAdvice && (await followsAdvice(life, action, host))) return true;
  if (action.startsWith('Put v1.36.3 back')) return newerVersion(life);
  // No former cluster.yaml lists a machine whose join was interrupted, so the operator takes the other way that the message names.
  if (host !== undefined && action.includes('switch them off instead') && !allListed(life.applied).includes(host)) {
    sim.destroy(hostId(host));
    return true;
  }
  const named = /^Put (.*) back into cluster\.yaml, then/.exec(action)?.[1]?.split(', ') ?? [];
  if (named.length > 0) {
    life.write(named.reduce((file, putsBack) => edited(file, { putsBack }) ?? file, shape));
    return true;
  }
  // The message says to list the machines again, or to restore the old value.
  return /^(?:change\.|restore\.may-live|backup\.program)/.test(codeOf(ended) ?? '') ? takeBack(life) : true;
}

/** A backup brings back the Nodes of machines that have left since, and a machine that was taken for dead registers its own. People remove them with kubectl. Returns whether there were any. */
function removeReturnedNodes({ sim, shape, hasRestored, watch }: Life): boolean {
  const names = (present(sim)?.all('Node') ?? []).map(({ metadata }) => metadata.name);
  const mayReturn = (name: string): boolean => hasRestored || watch.hasForgotten(hostId(name));
  const returned = names.filter((name) => !allListed(shape).includes(name) && mayReturn(name));
  for (const name of returned) deleteNode(sim, name);
  return returned.length > 0;
}

/** `status` names the nodes that no checkout knows any more. People switch their machines off permanently, and delete the Nodes. Returns whether there were any. */
function removeOverlooked({ sim, overlooked }: Life): boolean {
  const isNode = (host: string): boolean =>
    (present(sim)?.all('Node') ?? []).some(({ metadata }) => metadata.name === host);
  const strangers = [...overlooked].filter((host) => !sim.knows(host) && (!sim.destroyed.has(host) || isNode(host)));
  for (const host of strangers) {
    sim.destroy(host);
    deleteNode(sim, host);
  }
  return strangers.length > 0;
}
