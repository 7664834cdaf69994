import type { BuilderName } from '../../ports/command.ts';
import type { CommandResult } from '../../ports/host.ts';
import { args, type Command, fail, type Handler, type HandlerWorld, ok, text } from './handler.ts';
import type { SimMachine } from './machine.ts';
import { control, unitOf } from './systemd.ts';

const STATE = '/var/lib/keelson';
/** These exit codes are the same as in the real commands. */
const STILL_RUNS = 70;
const UNSEEN = 72;

/** Simulates the commands that remove software, data and state from a machine. */
export const resetHandlers = {
  'other-containers': (m, c) => {
    const [, , state = '', seen = ''] = args(c);
    if (unitOf(m, 'containerd.service').state === 'active') return ok(text(m.otherContainers));
    return m.files.has(seen) || m.children(state).length === 0 ? ok() : fail(UNSEEN);
  },
  'end-static-pod': (m, c, world) => {
    const [manifest = ''] = args(c);
    m.remove(manifest);
    m.founding = null;
    world.etcd.settle();
    // etcd is stopped explicitly, because the kubelet that would stop the pod may not be running.
    world.etcd.machineDown(m.id);
    return ok();
  },
  'clear-data': (m, c, world) => {
    const [directory = '', folder] = args(c);
    if (world.etcd.process(m.id) !== null) return fail(STILL_RUNS, `etcd uses ${directory}`);
    const data = world.etcd.data(m.id);
    m.remove(`${directory}/member`);
    for (const path of m.children(directory))
      if (path.startsWith(`${directory}/.etcd`) && !(folder === 'keep' && path.includes('/.etcd-before-')))
        m.remove(path);
    if (folder === 'remove' && m.children(directory).length === 0) m.remove(directory);
    world.etcd.settle();
    // The check for lost writes is skipped for a reset, which discards all data on purpose.
    if (folder === 'keep' && data !== undefined) world.etcd.removed(m.id, data);
    return ok();
  },
  'end-component': (m, c, world) => {
    m.remove(args(c)[0] ?? '');
    world.kube.settle();
    return ok();
  },
  'remove-pod': endEtcd,
  'end-pods': endEtcd,
  // Nothing to do, because a simulated machine has no pod network interfaces.
  'remove-pod-network': (m, _c, { kube }) => {
    kube.networkPods.removePolicyRules(m);
    return ok();
  },
  // Nothing to do, because a simulated machine has no firewall rules.
  'remove-kubelet-traces': () => ok(),
  'remove-state': (m, c) => {
    const [, ...folders] = args(c);
    for (const folder of folders) {
      const unit = `${folder.slice(folder.lastIndexOf('/') + 1)}.service`;
      if (unitOf(m, unit).state !== 'inactive') return fail(1, `rm: cannot remove ${folder}: Device or resource busy`);
      if (folder === '/var/lib/containerd') m.images.clear();
      m.remove(folder);
    }
    return ok();
  },
  'stop-node': (m, c, world) => {
    for (const unit of ['kubelet.service', 'containerd.service']) control(m, 'stop', unit, world.wallMs());
    endEtcd(m, c, world);
    world.kube.settle();
    return ok();
  },
  'clear-node-state': (m) => {
    m.images.clear();
    const isOfProgram = /^\/var\/lib\/(containerd\/io\.containerd\.|kubelet\/(pki|\w+_state)$)/;
    for (const path of [...m.children('/var/lib/containerd'), ...m.children('/var/lib/kubelet')])
      if (isOfProgram.test(path)) m.remove(path);
    return ok();
  },
  'remove-artefacts': (m) => {
    const kept: string[] = [];
    for (const [path, stamp] of m.stamps) {
      if (!m.files.has(path)) continue;
      if (stamp.slice(stamp.indexOf('|') + 1) === m.numbersOf(path)) m.remove(path);
      else kept.push(`kept|${path}`);
    }
    return ok(text(kept));
  },
  'sweep-folders': (m, c) => {
    const [count = '0', ...names] = args(c);
    for (const folder of names.slice(0, Number(count))) {
      for (const path of m.children(folder))
        if (/^(?:\.keelson-|kubelet\.conf\.damaged)[^/]*$/.test(path.slice(folder.length + 1))) m.remove(path);
    }
    for (const folder of names.slice(Number(count))) if (m.children(folder).length === 0) m.remove(folder);
    return ok();
  },
  'forget-machine': (m, c) => {
    forgetMost(m, args(c)[0] ?? '');
    m.remove('/etc/keelson');
    return ok();
  },
} satisfies Partial<Record<BuilderName, Handler>>;

/** The first half of some long-running removal commands. These handlers produce the state that remains if the command is interrupted. */
export const resetBeginnings: Partial<Record<BuilderName, Handler>> = {
  'end-static-pod': (m, c, world) => {
    m.remove(args(c)[0] ?? '');
    m.founding = null;
    world.etcd.settle();
    return ok();
  },
  'clear-data': (m, c, world) => {
    const [directory = ''] = args(c);
    if (world.etcd.process(m.id) !== null) return fail(STILL_RUNS, `etcd uses ${directory}`);
    m.remove(`${directory}/member/wal`);
    world.etcd.settle();
    return ok();
  },
  'remove-state': (m, c) => {
    for (const path of m.children(args(c)[1] ?? '').slice(1)) m.remove(path);
    return ok();
  },
  'forget-machine': (m, c) => {
    forgetMost(m, args(c)[0] ?? '');
    return ok();
  },
};

function endEtcd(m: SimMachine, _c: Command, world: HandlerWorld): CommandResult {
  m.founding = null;
  world.etcd.machineDown(m.id);
  return ok();
}

/** Removes everything in keelson's own directories except the host record. The simulated lock is not affected, because it is not stored in a file. */
function forgetMost(m: SimMachine, record: string): void {
  for (const path of m.children('/etc/keelson')) if (path !== record) m.remove(path);
  m.remove(STATE);
  m.stamps.clear();
}
