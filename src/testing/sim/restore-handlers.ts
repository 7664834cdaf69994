import type { BuilderName } from '../../ports/command.ts';
import { args, fail, type Handler, ok, seconds } from './handler.ts';
import { cannotRun } from './image-programs.ts';
import type { SimMachine } from './machine.ts';

const LOG = 'wal/0.wal';
/** This exit code is the same as in the real command. */
const STILL_RUNS = 70;

/** Simulates the restore commands, which set etcd's data aside, inspect it, and replace it. */
export const restoreHandlers = {
  'put-aside': (m, c, world) => {
    const [directory = '', clusterId = '', restored = ''] = args(c);
    const member = `${directory}/member`;
    const next = `${directory}/.etcd-restored-${restored}`;
    const mark = m.files.get(`${member}/.restored-instead-of-${clusterId}`)?.content;
    if (restored !== '' && !m.files.has(next))
      return mark === restored ? ok() : fail(1, `the restored data in ${next} is gone`);
    if (world.etcd.process(m.id) !== null) return fail(STILL_RUNS, `etcd uses ${directory}`);
    const folder = `${directory}/.etcd-before-${mark === undefined ? '' : 'restored-'}${clusterId}`;
    if (m.files.has(member))
      m.move(member, `${m.files.has(`${folder}/member`) ? `${folder}-${Math.floor(seconds(world))}` : folder}/member`);
    if (restored !== '') m.move(next, member);
    world.etcd.settle();
    // The data was only moved aside, so the machine does not count as wiped.
    world.etcd.wiped.delete(m.id);
    return ok();
  },
  'put-back': (m, c, world) => {
    const [directory = '', clusterId = ''] = args(c);
    if (m.files.has(`${directory}/member`)) return ok();
    const folder = newestAside(m, directory, clusterId, 'member');
    if (folder === undefined) return fail(1, `${directory} has no data of cluster ${clusterId} that was put aside`);
    m.move(`${folder}/member`, `${directory}/member`);
    m.remove(folder);
    for (const path of m.children(directory)) if (path.startsWith(`${directory}/.etcd-restored-`)) m.remove(path);
    world.etcd.settle();
    return ok();
  },
  'wake-survivor': (m, c, world) => {
    const [, , directory = '', , , copy, clusterId = '', , tool] = args(c);
    const isHalf = m.files.has(`${directory}/member/.restored-instead-of-${clusterId}`);
    const aside = newestAside(m, directory, clusterId, `member/${LOG}`);
    const folder = aside !== undefined && (isHalf || !m.files.has(`${directory}/member/${LOG}`)) ? aside : directory;
    const log = m.files.get(`${folder}/member/${LOG}`)?.content;
    m.remove(`${directory}/${copy}`);
    m.makeDirectory(`${directory}/${copy}`, '700', seconds(world));
    if (log === undefined) return tool === undefined ? ok('none\n') : fail(1, 'Error: the database is empty');
    const { corruption } = world.etcd;
    if (tool !== undefined && !corruption.hasDatabase(world.etcd.dataOf(log)?.memberId ?? ''))
      return fail(2, `${corruption.lastLine}\n\ngoroutine 1 [running]:\nmain.main()\n\tmain.go:31 +0x28`);
    m.putFile(`${directory}/${copy}/member/${tool === undefined ? LOG : 'snap/db'}`, log, '600', seconds(world));
    return ok();
  },
  'end-survivor': (m, c) => {
    const [, directory, copy] = args(c);
    m.remove(`${directory}/${copy}`);
    return ok();
  },
  'restore-member': (m, c, world) => {
    const [
      ,
      image = '',
      directory = '',
      snapshot = '',
      name = '',
      ,
      token = '',
      ,
      former = '',
      members = '',
      own = '',
      tool = '',
    ] = args(c);
    if (!m.images.has(image)) return fail(1, `ctr: image "${image}": not found`);
    const refused = cannotRun(image, [tool, 'snapshot', 'restore']);
    if (refused !== null) return fail(1, refused);
    const { sha256 = '', size = 0 } = m.files.get(snapshot) ?? {};
    if (m.freeBytes < size) return fail(1, `Error: write ${directory}: no space left on device`);
    const folder = `${directory}/${own === '' ? 'member' : `.etcd-restored-${own}`}`;
    const clusterId = world.etcd.restoreSnapshot(m, sha256, { folder, name, token, members });
    if (clusterId === null) return fail(1, `Error: ${snapshot} is no snapshot`);
    world.kube.bringBack(sha256, clusterId);
    if (former !== '') m.putFile(`${folder}/.restored-instead-of-${former}`, own, '600', seconds(world));
    m.remove(snapshot.slice(0, snapshot.lastIndexOf('/')));
    return ok();
  },
} satisfies Partial<Record<BuilderName, Handler>>;

/** Returns the newest folder with set-aside data of the cluster that contains the relative path `within`. */
function newestAside(m: SimMachine, directory: string, clusterId: string, within: string): string | undefined {
  const beginning = `${directory}/.etcd-before-${clusterId}`;
  const found = m.children(directory).filter((path) => path.startsWith(beginning) && path.endsWith(`/${within}`));
  const folders = found.map((path) => path.slice(0, -`/${within}`.length));
  return folders.filter((folder) => /^(?:-\d+)?$/.test(folder.slice(beginning.length))).at(-1);
}
